"""Adds the service to the configuration of an existing JupyterHub."""

from vgd_kernel.features.hub.web_service.configuration import configure

__all__ = ("configure",)
