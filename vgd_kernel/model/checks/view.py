"""`View`, the parsed flow that validation checks read, and the helper that builds a problem.

A view has the flow's entries, their parsed configs and the enabled nodes.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.model.document.wiring import is_structural
from vgd_kernel.model.errors import Problem, ProblemCode, Severity
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.node import Node, Role
from vgd_kernel.model.registry import Registry, has_role, has_type

Entry = Mapping[str, Any]


class View:
    """A flow together with its node types and parsed configs.

    Attributes:
        configs: The config of each valid node of a known type, by ID.
    """

    def __init__(
        self, document: FlowDocument, registry: Registry, configs: Mapping[str, Node]
    ) -> None:
        self.document = document
        self.registry = registry
        self.configs = configs
        self._disabled = {entry["id"] for entry in document if entry.get("disabled") is True}

    def runs(self, entry: Entry) -> bool:
        """Return whether an entry is an enabled node on an enabled tab."""
        is_node = not is_structural(entry["type"]) or entry["type"].startswith("subflow:")
        return is_node and not entry.get("d") and entry.get("z") not in self._disabled

    def running(self) -> Iterator[Entry]:
        return (entry for entry in self.document if self.runs(entry))

    def of_type(self, type_name: str) -> Iterator[Entry]:
        return (entry for entry in self.running() if has_type(entry, type_name))

    def with_role(self, role: Role) -> Iterator[Entry]:
        """Yield the enabled nodes whose type declares a role."""
        return (entry for entry in self.running() if has_role(entry, role))

    def calls_links_by_name(self) -> bool:
        """Return whether some node chooses the *link in* node that it calls while the flow runs."""
        if any(entry.get("linkType") == "dynamic" for entry in self.of_type("link call")):
            return True
        return any("linkcall" in str(entry.get("func", "")) for entry in self.of_type("function"))


def make_problem(
    entry: Entry,
    field: str,
    seen: str,
    expected: str,
    action: str,
    *,
    code: ProblemCode,
    severity: Severity = "warning",
) -> Problem:
    return Problem(
        severity=severity,
        node=str(entry["id"]),
        type=str(entry["type"]),
        field=field,
        seen=seen,
        expected=expected,
        action=action,
        code=code,
    )
