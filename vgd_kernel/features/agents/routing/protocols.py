"""Finds and loads protocol clients: the built-in ones and ``vgd.protocols`` entry points."""

from __future__ import annotations

from collections.abc import Mapping
from importlib.metadata import EntryPoint, entry_points

from vgd_kernel.features.agents.addresses import AddressError
from vgd_kernel.features.agents.calls import CallFailedError, Connect

GROUP = "vgd.protocols"

_CALLING = "vgd_kernel.features.agents.calling"
_OWN = {
    name: EntryPoint(name, f"{_CALLING}.{name}_connection:{name.capitalize()}Connection", GROUP)
    for name in ("a2a", "http", "mcp", "mqtt")
}


def find_protocol(name: str) -> EntryPoint:
    """Return the entry point of a protocol; nothing is imported.

    Raises:
        AddressError: There is none.
    """
    points: Mapping[str, EntryPoint] = _OWN
    if name not in points:
        points = {**{point.name.lower(): point for point in entry_points(group=GROUP)}, **_OWN}
    if name not in points:
        raise AddressError(
            f"Unknown protocol {name!r}; expected one of {', '.join(sorted(points))}. Correct the "
            "address, or install the package that provides it."
        )
    return points[name]


def load_protocol(point: EntryPoint) -> Connect:
    """Import a protocol, which can take a second.

    Raises:
        CallFailedError: Its libraries are missing.
    """
    try:
        connect: Connect = point.load()
    except ImportError as error:
        package = '"visualgriddev[agents]"' if point.name in _OWN else "its package"
        raise CallFailedError(
            f"Could not load the protocol {point.name} ({error}). Install {package} with pip.",
            "ENOPROTOOPT",
        ) from None
    return connect
