"""Registers the run services for outgoing calls (`Router`) and published tools (`Offers`)."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from vgd_kernel.features.agents.offers import Offers
from vgd_kernel.features.agents.router import Router
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import (
    Settings,
    secrets_folder,
)

if TYPE_CHECKING:
    from vgd_kernel.features.agents.routing.router import CallRouter


def services(settings: Settings) -> dict[type, object]:
    return {Router: LazyProxy(partial(_router, settings)), Offers: LazyProxy(_offers)}


def _router(settings: Settings) -> CallRouter:
    from vgd_kernel.features.agents.routing.router import CallRouter

    return CallRouter(secrets_folder(settings) / "sign-ins")


def _offers() -> Offers:
    from vgd_kernel.features.agents.offering.service import OfferService

    return OfferService()
