"""Errors of the palette manager."""

from __future__ import annotations

from vgd_kernel.model.errors import FlowError


class PackageError(FlowError):
    """A package cannot be found, installed or removed."""


class InstallCancelledError(PackageError):
    """The user canceled an installation."""
