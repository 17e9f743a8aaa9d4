"""Who is to blame when Node.js is gone, so that the next one can do without them. Pure.

``scripts/blame.js`` leaves a *mark* that says whose code it called last, and a process that hangs
prints its stack. A process may also be killed from outside while innocent code runs, so an end
counts against a suspect only the second time; a hang counts at once. Marks cost a
write, so messages on wires inside Node.js leave them only for a while after a failure.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field

from vgd_kernel.features.community.packages import Package
from vgd_kernel.services.nodejs.process import Ending

_FUNCTION = re.compile(r"Function node(?: \w+)?:(.+?)(?: \[|:\d+:\d+)")


@dataclass(frozen=True, slots=True)
class Culprit:
    """An ``input`` (by delivery number), a ``node`` (by ID) or a ``package``."""

    kind: str
    name: str
    node: str = field(default="", compare=False)
    """The node that was processing an input."""


class Culprits:
    """Identifies the code that crashed or hung Node.js, so that the next process can skip it.

    ``scripts/blame.js`` writes a *mark* that names the code it called last, and a hung process
    prints its stack. A process can also be killed from outside, so an exit counts against a suspect
    only the second time. A hang counts immediately. Each mark costs a write, so messages on wires
    inside Node.js are marked only for a while after a failure.
    """

    def __init__(self) -> None:
        self._suspected: Counter[Culprit] = Counter()
        self.has_failed = False

    def judge(
        self, ending: Ending, mark: str, packages: Iterable[Package]
    ) -> tuple[Culprit | None, bool]:
        """Return the suspect, if any, and whether to skip it from now on."""
        kind, _, name = mark.partition("\n")[0].partition(" ")
        is_marked, self.has_failed = self.has_failed, True
        if kind == "input":
            number, _, node = name.partition(" ")
            suspect = Culprit(kind, number, node)
        elif kind in ("node", "package"):
            suspect = Culprit(kind, name)
        elif is_marked and ending.is_hung and (found := _FUNCTION.search("\n".join(ending.output))):
            suspect = Culprit("node", found[1])
        elif name := package_in("\n".join(ending.output) if ending.is_hung else "", packages):
            suspect = Culprit("package", name)
        else:
            return None, False
        self._suspected[suspect] += 1
        is_guilty = ending.is_hung or self._suspected[suspect] > 1
        if is_guilty:
            del self._suspected[suspect]
        return suspect, is_guilty


def package_in(stack: str, packages: Iterable[Package]) -> str:
    """Return the name of the first package in a stack trace, or an empty string."""
    text = stack.replace("\\", "/")
    places = [(text.find(f"{p.folder.as_posix()}/{p.script}"), p.name) for p in packages]
    return min((place for place in places if place[0] >= 0), default=(0, ""))[1]
