"""What the protocols of one offer have in common."""

from __future__ import annotations

from dataclasses import dataclass

from vgd_kernel.features.agents.offering.audit import Audit
from vgd_kernel.features.agents.offering.calls import Calls
from vgd_kernel.features.agents.offering.catalogue import Catalogue
from vgd_kernel.features.agents.offers import Terms
from vgd_kernel.model.context import Context

CARD = "/.well-known/agent-card.json"

CALLER, BASE = "vgd.caller", "vgd.base"
"""Keys in the ASGI scope of a request that was let in: the `Caller`, and its URL for them."""


@dataclass(frozen=True, slots=True)
class Offering:
    """An offer as a protocol sees it."""

    ctx: Context
    terms: Terms
    catalogue: Catalogue
    calls: Calls
    audit: Audit
