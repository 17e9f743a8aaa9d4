"""The protocol through which nodes read notebook variables, and helpers for their snapshots.

A node names its variable, and the flow in the notebook holds no data. Whatever leaves the notebook
(a file, a deployment, a job) gets a snapshot of the value in the node's field ``snapshot``. The
snapshot is used only where the variable does not exist.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Protocol

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type

VARIABLE_TYPE = "notebook variable"


class Variables(Protocol):
    """The service that gives a run the values of variables."""

    def names(self) -> list[str]:
        """Return the names of the variables that hold data, tables first."""

    def has(self, name: str) -> bool:
        """Return whether the variable exists here and the flow may read it."""

    def read(self, name: str, snapshot: str = "") -> Any:
        """Return a copy of the variable's current value, or else the value of the snapshot.

        Raises:
            FlowError: There is neither, the value cannot be copied, or the snapshot is damaged.
        """

    def why_missing(self, name: str) -> str:
        """Return the error message for a variable that the flow cannot read."""


def snapshot_prefix(name: str) -> str:
    """Return the prefix of a variable's snapshot, which ties it to that variable."""
    return f"{name}:"


def without_snapshots(entries: Iterable[Mapping[str, Any]]) -> list[Entry]:
    return [
        {**entry, "snapshot": ""} if has_type(entry, VARIABLE_TYPE) else dict(entry)
        for entry in entries
    ]
