"""What follows a file or folder that was renamed or moved: jobs, revisions, notebook nodes."""

from __future__ import annotations

from vgd_kernel.services.moves.move import Move

__all__ = ("Move",)
