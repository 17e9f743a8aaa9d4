"""The names of the palette manager's requests, and its exception classes.

Code that only forwards requests can import this module without loading the manager.
"""

from vgd_kernel.model.errors import FlowError

READING = ("details", "form", "form-file", "list", "progress", "search")
"""The read-only requests."""

CHANGING = ("add", "add-editor", "cancel", "remove")
"""The requests that need the ``palette:change`` permission."""


class PackageError(FlowError):
    """A package cannot be found, installed or removed."""

    is_unreachable = False
    """Whether npm could not connect to the registry, or to another host."""


class InstallCancelledError(PackageError):
    """The user canceled an installation."""
