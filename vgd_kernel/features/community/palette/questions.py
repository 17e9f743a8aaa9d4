"""The names of the palette manager's questions; who only hands them on loads nothing else."""

from __future__ import annotations

READING = ("details", "form", "form-file", "list", "progress", "search")
"""Questions that change nothing."""

CHANGING = ("add", "add-editor", "cancel", "remove")
"""Questions that need the permission ``palette:change``."""
