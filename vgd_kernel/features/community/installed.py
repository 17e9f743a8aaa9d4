"""Creates the npm node catalog (entry point ``vgd.guests``) and palette manager from settings."""

from __future__ import annotations

from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.community.catalogue import Catalogue
from vgd_kernel.features.community.installation import Installation
from vgd_kernel.features.community.settings import PaletteSettings
from vgd_kernel.features.community.user_folder import user_folder_of
from vgd_kernel.features.community.user_settings import UserSettings
from vgd_kernel.settings import (
    Settings,
    palette_folder,
    process_environment,
    read_settings,
    secrets_folder,
)

if TYPE_CHECKING:
    from vgd_kernel.features.community.palette.manager import PaletteManager


def installation(settings: Settings, user_folder: Path | None = None) -> Installation:
    """Create the `Installation`. Packages in ``user_folder`` take precedence over the palette's."""
    palette = palette_folder(settings)

    def add_package(package: str) -> object:
        from vgd_kernel.features.community.palette.installer import (
            Installer,  # few processes install
        )
        from vgd_kernel.features.community.palette.npm import find_npm

        npm = partial(find_npm, settings.nodejs.node, process_environment())
        return Installer(palette, npm, settings[PaletteSettings]).add(package)

    return Installation(
        settings.nodejs,
        folders=(palette,) if user_folder is None else (user_folder.resolve(), palette),
        cache=palette / ".cache",
        network=settings.network,
        environment=process_environment,
        add_package=add_package,
        secrets=secrets_folder(settings),
    )


def community_types(
    settings: Settings | None = None,
    user_folder: Path | None = None,
    *,
    user_settings: UserSettings | None = None,
) -> Catalogue:
    """Return the node types of the installed npm packages; by default by this folder's settings.

    Raises:
        PlatformError: The settings cannot be read.
    """
    places = installation(settings or read_settings(Path.cwd()), user_folder)
    return Catalogue(replace(places, user_settings=user_settings) if user_settings else places)


def palette_manager(
    settings: Settings, catalogue: Catalogue | None = None, *, installs_in_user_folder: bool = False
) -> PaletteManager:
    from vgd_kernel.features.community.palette.manager import PaletteManager
    from vgd_kernel.features.community.palette.npm import find_npm

    npm = partial(find_npm, settings.nodejs.node, process_environment())
    return PaletteManager(
        palette_folder(settings),
        npm,
        settings[PaletteSettings],
        installation(settings),
        catalogue=catalogue,
        installs_in_user_folder=installs_in_user_folder,
    )


@cache
def own_palette() -> PaletteManager:
    """Return the palette manager of this process, which knows the working directory's packages."""
    settings, folder = read_settings(Path.cwd()), user_folder_of(Path.cwd())
    if (folder / ".config.nodes.json").exists():  # Node-RED has run here, and needs them too
        catalogue = Catalogue(installation(settings, folder), reads_nodes_dir=True)
        return palette_manager(settings, catalogue, installs_in_user_folder=True)
    return palette_manager(settings, community_types(settings).in_folder(Path.cwd()))
