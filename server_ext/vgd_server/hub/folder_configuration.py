"""Configures the JupyterHub in a folder from `vgd hub init`."""

from vgd_kernel.features.hub.web_service.folder_configuration import configure_folder

__all__ = ("configure_folder",)
