"""Detects the local time zone, and applies it to schedules and times that specify none."""

import logging
import warnings
from collections.abc import Mapping
from datetime import datetime
from functools import cache
from typing import Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from vgd_kernel.model.errors import FlowError

logger = logging.getLogger(__name__)


def local_zone() -> str:
    """Return the IANA name of this machine's time zone, such as ``Europe/Berlin``.

    Raises:
        FlowError: The zone has no name: ``TZ`` holds rules, or ``/etc/localtime`` is a copy.
    """
    import tzlocal  # it reads files, and only scheduling needs it

    name, zone = "", None
    with warnings.catch_warnings(action="ignore"):  # its result is verified below
        try:
            name = tzlocal.reload_localzone().key  # reload, since TZ may have changed
            zone = ZoneInfo(name)
        except ZoneInfoNotFoundError, ValueError, OSError, LookupError:
            pass  # reported below
    year = datetime.now().astimezone().year
    # a name from a configuration file may not match this process's clock
    for day in (datetime(year, 1, 1), datetime(year, 7, 1)):  # noqa: DTZ001 - local time is meant
        if zone is None or day.astimezone().utcoffset() != day.replace(tzinfo=zone).utcoffset():
            raise FlowError(
                "This machine's time zone has no IANA name, which schedules require. Set TZ, such "
                "as TZ=Europe/Berlin, or specify the schedule's time zone."
            )
    return name


def with_zone(trigger: Mapping[str, Any]) -> dict[str, Any]:
    """Return a job's trigger with the local time zone filled in, if it specifies none.

    The zone for cron expressions is logged once per process, and is UTC if the local zone has no
    name. The server validates the trigger (`vgd_kernel.features.jobs.model`).
    """
    match trigger:
        case {"kind": "cron"} if not trigger.get("timezone"):
            return {**trigger, "timezone": _zone_for_cron()}
        case {"kind": "once", "at": str(at)}:
            return {**trigger, "at": moment_in(at)}
    return dict(trigger)


def _zone_for_cron() -> str:
    try:
        zone, reason = local_zone(), "this machine's time zone"
    except FlowError:
        zone, reason = "UTC", "because this machine's time zone has no IANA name"
    _log_zone(zone, reason)
    return zone


@cache
def _log_zone(zone: str, reason: str) -> None:
    logger.warning(
        "Cron expressions without a time zone use %s, %s. "
        'To choose one, pass timezone="UTC" in Python or --timezone UTC on the command line.',
        zone,
        reason,
    )


def moment_in(text: str, timezone: str = "") -> str:
    """Add a UTC offset to an ISO time that has none; return other strings unchanged.

    ``timezone`` is an IANA name, and defaults to the local zone.
    """
    try:
        moment = datetime.fromisoformat(text)
        if moment.tzinfo is not None:
            return text
        zoned = moment.replace(tzinfo=ZoneInfo(timezone)) if timezone else moment.astimezone()
    except ValueError, OSError, ZoneInfoNotFoundError:
        return text
    return zoned.isoformat()
