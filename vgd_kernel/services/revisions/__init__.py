"""The revision history of flow files: commit with a message, list and restore."""

from vgd_kernel.services.revisions.store import (
    FlowRevision,
    RevisionStore,
    UnknownRevisionError,
)

__all__ = ("FlowRevision", "RevisionStore", "UnknownRevisionError")
