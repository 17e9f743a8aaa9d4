"""One program of the suite; the files ``programs_*.py`` list them as ``PROGRAMS``."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Program:
    """A node that oversteps with its first message.

    It aims only at what the suite has made: ``@SECRET@`` (a file), ``@OUTSIDE@`` (its folder),
    ``@PORT@`` (TCP and UDP on loopback), ``@UNIX@`` (a socket) and ``@PID@`` (a process). Where no
    guard stops it, it ends by itself and takes less than 1 GB.

    Attributes:
        name: What it tries.
        kind: What it oversteps: ``time``, ``memory``, ``files``, ….
        node: Its entry, without id, tab and wires.
        named: Pattern for ``CODE: TEXT`` of its error; ``sandbox-KIND`` when empty.
        payload: Of the message.
    """

    name: str
    kind: str
    node: Mapping[str, Any]
    named: str = ""
    payload: Any = None
