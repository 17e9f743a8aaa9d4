"""Formats mesh snapshots as text, and parses the times that users request."""

import contextlib
import math
import re
from datetime import datetime, time, timedelta

from vgd_kernel.features.mesh.snapshot import Connection, Machine, MeshSnapshot
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.units.times import parse_ago

Moment = str | float | datetime | timedelta

MACHINE_COLUMNS = ("machine", "role", "state", "load", "runs", "reason")
LINK_COLUMNS = ("from", "to", "kind", "path", "latency", "loss", "rate")


def seconds_of(moment: Moment, now_s: float) -> float:
    """Convert a moment to epoch seconds.

    Args:
        moment: A time ago (``10m``, a timedelta), the most recent time of day (``14:05``), a date
            and time, or epoch seconds. The default zone is the local one.
        now_s: The current wall-clock time.

    Raises:
        FlowError: The moment cannot be parsed.
    """
    if isinstance(moment, timedelta):
        return now_s - abs(moment.total_seconds())
    if isinstance(moment, datetime):
        return moment.timestamp()
    text = str(moment).strip()
    with contextlib.suppress(ValueError):
        return now_s - parse_ago(text)
    try:
        if re.fullmatch(r"\d{9,}(\.\d*)?", text) and math.isfinite(float(text)):
            return float(text)
        if re.fullmatch(r"\d?\d:\d\d(:\d\d)?", text):
            today = datetime.fromtimestamp(now_s).date()  # noqa: DTZ006 - local time is meant
            shown = datetime.combine(today, time(*map(int, text.split(":"))))  # type: ignore[arg-type]  # at most three
            return (shown - timedelta(days=shown.timestamp() > now_s)).timestamp()
        return datetime.fromisoformat(text).timestamp()
    except ValueError, OverflowError:
        raise FlowError(
            f"Invalid time {text[:40]!r}. Use a duration ago (10m, 2h), a time of day (14:05), or "
            "a date and time (2026-03-01T14:05)."
        ) from None


def summary(snapshot: MeshSnapshot) -> str:
    """Return a line with the leader and the counts of machines and problems."""
    machines = snapshot.machines
    counts = {}
    for key, role in (("server", "server"), ("worker", "worker"), ("peer", "libp2p peer")):
        if count := sum(machine.role == key for machine in machines):
            noun = role if count == 1 else f"{role}s"
            counts[noun] = count
    for state in ("suspect", "apart", "refused"):
        counts[state] = sum(machine.state == state for machine in machines)
    counts["relayed"] = sum(link.state == "relayed" for link in snapshot.links)
    leaders = [f"{machine.name} is the leader" for machine in machines if machine.leads]
    return ", ".join(leaders + [f"{count} {what}" for what, count in counts.items() if count])


def machine_row(machine: Machine) -> dict[str, str]:
    texts = (
        machine.name,
        "leader" if machine.leads else machine.role,
        machine.state,
        "" if machine.load is None else f"{machine.load:.0%}",
        ", ".join(part.copy for part in machine.parts),
        machine.reason,
    )
    return dict(zip(MACHINE_COLUMNS, texts, strict=True))


def link_row(link: Connection) -> dict[str, str]:
    texts = (
        link.source.partition("/")[2],
        link.target.partition("/")[2],
        link.kind,
        {"up": "direct", "relayed": f"via {link.via}", "down": "down"}[link.state],
        "" if link.latency_s is None else f"{link.latency_s * 1000:,.1f} ms",
        "" if link.loss is None else f"{link.loss:.0%}",
        "" if link.rate is None else f"{link.rate:,.1f}/s",
    )
    return dict(zip(LINK_COLUMNS, texts, strict=True))


def notable_links(snapshot: MeshSnapshot) -> list[Connection]:
    """Return all links for up to 12 machines, or else only active and unhealthy ones."""
    if len(snapshot.machines) <= 12:
        return list(snapshot.links)
    return [
        link
        for link in snapshot.links
        if link.kind in ("wire", "libp2p") or link.state != "up" or link.loss
    ]
