"""A running replica keeps its revision and its epoch until the next one's environment is built."""

from __future__ import annotations

from vgd_kernel.engine.differences import DeployKind
from vgd_kernel.features.deployments.control.machine_events import Effect, PrepareOn, Show
from vgd_kernel.features.deployments.copies import Copy, ReplicaSet
from vgd_kernel.model.python_environment import BUILDING


def prepare(item: ReplicaSet, copy: Copy, address: str, kind: DeployKind) -> list[Effect] | None:
    """Return what to do before a replica is started on a worker; None if it can start now."""
    if copy.part is None or not copy.part.has_environment:
        return None
    if copy.phase not in ("running", "updating") or not copy.address:
        return None
    revision = item.revision_of(copy)
    is_known = revision in (copy.ordered, copy.refused) or copy.prepared == (address, revision)
    if is_known or revision != item.revision:
        return None
    if copy.preparing == (address, revision):
        return []
    copy.preparing, copy.progress = (address, revision), f"revision {revision} is {BUILDING}"
    return [PrepareOn(address, copy.id, revision, kind), Show(item.name, "")]
