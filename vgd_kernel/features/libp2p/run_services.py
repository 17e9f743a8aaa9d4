"""Provides the `Libp2p` service to the libp2p nodes."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from vgd_kernel.features.libp2p.model import Libp2p
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import (
    Settings,
    secrets_folder,
)

if TYPE_CHECKING:
    from vgd_kernel.features.libp2p.service import JsLibp2p


def services(settings: Settings) -> dict[type, object]:
    return {Libp2p: LazyProxy(partial(js_libp2p, settings))}


def js_libp2p(settings: Settings) -> JsLibp2p:
    from vgd_kernel.features.community.installed import installation
    from vgd_kernel.features.libp2p.service import JsLibp2p

    return JsLibp2p(installation(settings), secrets_folder(settings))
