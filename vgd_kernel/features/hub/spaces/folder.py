"""Resolves the folder for the spaces of users who have no system account."""

from pathlib import Path

from vgd_kernel.features.hub.settings import SpaceSettings
from vgd_kernel.settings import Settings, user_state_folder


def spaces_folder(settings: Settings) -> Path:
    folder = settings[SpaceSettings].spaces_dir
    return user_state_folder() / "spaces" if folder is None else folder.expanduser().resolve()
