"""The state that the protocol servers of one offer share."""

from dataclasses import dataclass

from vgd_kernel.features.agents.offering.calls import Audit, Calls
from vgd_kernel.features.agents.offering.catalogue import Catalogue
from vgd_kernel.features.agents.offers import OfferSettings
from vgd_kernel.model.context import Context

CARD = "/.well-known/agent-card.json"
STRICT_CARD = f"/a2a{CARD}"
"""The card without the fields of A2A 0.3, for 1.0 clients that fetch it without a version."""

CALLER, BASE = "vgd.caller", "vgd.base"
"""ASGI scope keys of an accepted request: its `CallerIdentity`, and the offer's base URL."""


@dataclass(frozen=True, slots=True)
class Offering:
    """The components of a running offer that each protocol server uses."""

    ctx: Context
    terms: OfferSettings
    catalogue: Catalogue
    calls: Calls
    audit: Audit
