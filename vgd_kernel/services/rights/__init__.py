"""Settings of users and roles, password checks, and the permissions of job owners."""

from vgd_kernel.services.rights.config import LocalUser, RightsSettings

__all__ = ("LocalUser", "RightsSettings")
