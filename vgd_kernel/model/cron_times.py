"""Moments of cron texts in time zones whose clocks change. Pure.

By crontab's convention a time with a fixed hour and minute is due once on the day on which clocks
change, at the next moment that exists, and stars follow time as it passes. By Node-RED's
(cronosjs 1.7) an hour that is missing is made up for by one time at its end, and one that comes
again is passed over.
"""

from __future__ import annotations

from datetime import datetime, timedelta, tzinfo

from vgd_kernel.model.cron import Cron


def next_time(cron: Cron, after: float, zone: tzinfo | None = None) -> float | None:
    """Return the next matching epoch time in a zone, or None if there is none in 50 years.

    On a day with a DST change, crontab runs a fixed hour and minute once, at the next time that
    exists, and stars follow elapsed time. Node-RED (cronosjs 1.7) runs once at the end of a skipped
    hour, and ignores a repeated hour.

    Args:
        cron: The parsed expression.
        after: Seconds since the epoch. The result is later.
        zone: The time zone. Defaults to the local one.
    """
    here = datetime.fromtimestamp(after, zone)
    if cron.follows:
        return _following(cron, after, zone)
    local: datetime | None = here.replace(tzinfo=None, fold=0)
    if cron.node_red and here.fold:
        local = here.replace(tzinfo=None, fold=0, minute=59, second=59)
    while local is not None and (local := cron.next_local(local)) is not None:
        moment = _first_moment(local, zone, whole_hour=cron.node_red)
        if moment > after:  # in a repeated hour, only the first occurrence counts
            return moment
    return None


def _first_moment(local: datetime, zone: tzinfo | None, *, whole_hour: bool) -> float:
    """Return the first occurrence of a local time, or of the next one that exists."""
    if whole_hour and not _exists(local, zone):
        local = local.replace(minute=0, second=0)
    while not _exists(local, zone):
        local += timedelta(minutes=1)
    return local.replace(tzinfo=zone).timestamp()


def _exists(local: datetime, zone: tzinfo | None) -> bool:
    moment = local.replace(tzinfo=zone).timestamp()
    return datetime.fromtimestamp(moment, zone).replace(tzinfo=None, fold=0) == local


def _following(cron: Cron, after: float, zone: tzinfo | None) -> float | None:
    """Return the next matching time, including those in a repeated hour."""
    while True:
        ahead = _offset(after, zone)
        local = datetime.fromtimestamp(after, zone).replace(tzinfo=None)
        candidate = cron.next_local(local)
        if candidate is None:
            return None
        moment = after + (candidate - local).total_seconds()
        change = _change(after, moment, zone)
        if change is None:
            return moment
        # The clock shows other times after the change, so search again from just before it.
        first = datetime.fromtimestamp(change, zone).replace(tzinfo=None, fold=0)
        assert _offset(change, zone) != ahead
        if cron.next_local(first - timedelta(seconds=1)) == first:
            return float(change)
        after = float(change)


def _offset(moment: float, zone: tzinfo | None) -> timedelta | None:
    return datetime.fromtimestamp(moment, zone).astimezone(zone).utcoffset()


def _change(begin: float, end: float, zone: tzinfo | None) -> int | None:
    """Return the first second with a different UTC offset, or None if it does not change."""
    ahead = _offset(begin, zone)
    day = 86_400.0
    low = begin
    while low < end:
        high = min(end, low + day)
        if _offset(high, zone) != ahead:
            break
        low = high
    else:
        return None
    first, last = int(low), int(high) + 1
    while last - first > 1:
        middle = (first + last) // 2
        if _offset(middle, zone) == ahead:
            first = middle
        else:
            last = middle
    return last
