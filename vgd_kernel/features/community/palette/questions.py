"""The names of the palette manager's requests, separate so that forwarders import little."""

from __future__ import annotations

READING = ("details", "form", "form-file", "list", "progress", "search")
"""The read-only requests."""

CHANGING = ("add", "add-editor", "cancel", "remove")
"""The requests that need the ``palette:change`` permission."""
