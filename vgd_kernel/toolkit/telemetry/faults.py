"""`Fault`, the record of why a running node does not work, and summaries of faults."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field
from typing import Any, Literal, Self

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.node_names import display_name, name_and_type
from vgd_kernel.model.errors import Problem

FaultKind = Literal["left-out", "not-started", "interrupted", "starting"]
"""Skipped, failed to start, stopped working, or still starting."""

HELD_BACK = "backpressure"
"""The ``type`` of the fault of a flow that takes no messages."""

WAITS_FOR = "waits for {}, and its writes do not wait on disk."
"""Follows a node's name in such a fault, with one of `OBSTACLES`, by which an alert names it."""

OBSTACLES = LOCK, SERVER = "a database lock", "a database server or its pooler"

START_LIMIT_S = 30.0
"""A node that is still starting after this time counts as not started, until it is ready."""

SOURCES_S = START_LIMIT_S + 5.0
"""How long a client waits for a deployment's sources. A report takes one more heartbeat."""

_VERBS: dict[FaultKind, str] = {
    "left-out": "was skipped",
    "not-started": "could not start",
    "interrupted": "stopped working",
    "starting": "is starting",
}


@dataclass(frozen=True, slots=True)
class Fault:
    """A node that is currently not working.

    Attributes:
        node: The node ID, or empty for a fault of the entire flow.
        name: The node name, which may be empty.
        cause: The cause, and the remedy if it is known.
        label: As in `Problem`.
    """

    node: str
    type: str
    name: str
    kind: FaultKind
    cause: str
    label: str = field(default="", compare=False, repr=False)

    @classmethod
    def of_problem(cls, problem: Problem, kind: FaultKind = "left-out") -> Self:
        finding = problem.start_error or problem.finding
        cause = f'field "{problem.field}": {finding}' if problem.field else finding
        return cls(problem.node, problem.type, problem.name, kind, cause, problem.label)

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Self:
        """Parse the result of `to_json`, recovering the node's label from its text."""
        label = str(data.get("text", "")).removeprefix('Node "').partition('" ')[0]
        about = data["node"], data["type"], data["name"], data["kind"], data["cause"]
        return cls(*about, label=data["name"] or label)

    def to_json(self) -> dict[str, Any]:
        """Return the fault as a JSON object, with its sentence under ``text``."""
        fields = {key: getattr(self, key) for key in self.__dataclass_fields__ if key != "label"}
        return {**fields, "text": str(self)}

    def __str__(self) -> str:
        cause = self.cause.strip().rstrip(".")
        if not self.node:
            return f"{cause}."
        node = name_and_type(self.label or display_name(self.node, self.name, self.type), self.type)
        return f"Node {node} {_VERBS[self.kind]}: {cause}."


def shown(status: Mapping[str, Any]) -> dict[str, Any]:
    """Return the status of a deployment or partition for display, merged with its condition."""
    return {"faults": [], **status, **status.get("condition", {})}


def failures(faults: Iterable[Fault]) -> list[Fault]:
    """Return the faults without those of nodes that are only starting."""
    return [fault for fault in faults if fault.kind != "starting"]


def without_backpressure(faults: Iterable[Fault]) -> list[Fault]:
    """Return the faults that count against a revision; catching up on a backlog does not."""
    return [fault for fault in faults if fault.type != HELD_BACK]


def summarize(faults: Sequence[Fault]) -> str:
    """Return the first fault as a sentence, and how many more there are; empty without faults."""
    if len(faults) < 2:
        return "".join(map(str, faults))
    more = "1 more node is" if len(faults) == 2 else f"{len(faults) - 1} more nodes are"
    return f"{faults[0]} {more} affected."
