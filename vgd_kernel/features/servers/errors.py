"""Why a write on several servers fails."""

from __future__ import annotations

from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.sqlite import UnwritableError


class NoMajorityError(UnwritableError):
    """No etcd member that has a majority behind it answered in time."""


class NotLeaderError(UnwritableError):
    """Another server leads; nothing was written."""


class EtcdRefusedError(UnwritableError):
    """etcd answered, and did not carry the request out."""


class GroupError(FlowError):
    """A server cannot be added or removed as asked."""
