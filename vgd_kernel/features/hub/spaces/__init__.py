"""Spaces: a separate platform for each hub user and group."""

from vgd_kernel.features.hub.settings import SpaceSettings
from vgd_kernel.features.hub.spaces.home import SpaceHome, home_of
from vgd_kernel.features.hub.spaces.permissions import SHARED, permissions_in

__all__ = ("SHARED", "SpaceHome", "SpaceSettings", "home_of", "permissions_in")
