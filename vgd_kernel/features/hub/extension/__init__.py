"""Jupyter server hooks that hide secrets from viewers. Their code loads with the first viewer."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from typing import TYPE_CHECKING, Any

from vgd_server.hooks import ExtensionHooks

if TYPE_CHECKING:
    from vgd_kernel.app import Platform
    from vgd_kernel.services.store import Store


def _definitions(
    platform: Platform, names: list[str]
) -> Iterator[tuple[Hashable, Callable[[], Any]]]:
    from vgd_kernel.features.hub.extension.definitions import definitions

    return definitions(platform, names)


def _releases(store: Store) -> Callable[[str], bool]:
    from vgd_kernel.features.hub.releases import releases

    return releases(store)


HOOKS = ExtensionHooks(definitions=_definitions, releases=_releases)
