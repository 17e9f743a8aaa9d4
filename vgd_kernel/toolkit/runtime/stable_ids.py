"""The IDs under which nodes store data outside the run's state, such as queues on disk.

A deploy can give a node another generated ID, and its old one to another node. Its *stable ID* is
the same in all revisions of a deployment. In other runs, it is the node's ID.
"""

from collections.abc import Mapping

from vgd_kernel.model import Context
from vgd_kernel.model.errors import PlatformError


class StableIds:
    """A service of a deployment's run. ``ids`` has the stable IDs that differ, by node ID."""

    def __init__(self, ids: Mapping[str, str]) -> None:
        self.ids = ids
        self._in_use: dict[str, str] = {}

    def of(self, id: str) -> str:
        return self._in_use.setdefault(id, self.ids.get(id, id))

    def agrees_with(self, ids: Mapping[str, str]) -> bool:
        """Return whether the nodes that use their stable IDs could keep running under others."""
        return all(ids.get(id, id) == stable for id, stable in self._in_use.items())


def stable_id(ctx: Context) -> str:
    try:
        return ctx.service(StableIds).of(ctx.id)
    except PlatformError:
        return ctx.id
