"""Updates jobs, revisions and notebook nodes after a file or folder is renamed or moved."""

from __future__ import annotations

from vgd_kernel.services.moves.move import Move

__all__ = ("Move",)
