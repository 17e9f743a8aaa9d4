"""Finds the hub that runs in a folder, for commands that use its files directly."""

import argparse
from pathlib import Path

from vgd_kernel.features.hub.settings import SpaceSettings
from vgd_kernel.features.hub.spaces.hub_note import HubNote, read_note
from vgd_kernel.settings import read_settings


def hub_in(folder: Path) -> HubNote | None:
    if (note := read_note(folder)) is not None:
        return note
    spaces = read_settings(folder)[SpaceSettings]
    if spaces.spaces_dir is None or not (folder / "jupyterhub_config.py").exists():
        return None
    files = spaces.spaces_files and str(folder / spaces.spaces_files)
    return HubNote(folder, folder / spaces.spaces_dir.expanduser(), files, spaces.spaces_account)


def local_hub(arguments: argparse.Namespace) -> HubNote | None:
    """Return the hub in the current folder if ``--hub`` was passed."""
    return hub_in(Path.cwd()) if arguments.hub else None
