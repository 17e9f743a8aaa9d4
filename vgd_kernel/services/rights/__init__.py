"""User roles and permissions."""

from vgd_kernel.services.rights.config import LocalUser, RightsSettings

__all__ = ("LocalUser", "RightsSettings")
