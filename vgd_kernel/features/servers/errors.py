"""Errors of a server group: failed writes and membership changes."""

from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.sqlite import UnwritableError


class NoMajorityError(UnwritableError):
    """No etcd member with a quorum responded in time."""


class NotLeaderError(UnwritableError):
    """Another server leads; nothing was written."""


class EtcdRefusedError(UnwritableError):
    """etcd responded, but rejected the request."""


class GroupError(FlowError):
    """A server cannot be added or removed as asked."""
