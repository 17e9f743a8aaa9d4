"""The URL path segment of an *offer* node, on which the node and the gateway must agree."""

import re
import unicodedata
from collections.abc import Mapping
from typing import Any


def address_of(name: str) -> str:
    """Return the URL slug for an offer's name; empty if it has no letters or digits.

    >>> address_of("Order desk (Zürich)")
    'order-desk-zurich'
    """
    plain = "".join(c for c in unicodedata.normalize("NFKD", name) if not unicodedata.combining(c))
    return re.sub(r"[^a-z0-9]+", "-", plain.casefold()).strip("-")[:64]


def address_of_entry(entry: Mapping[str, Any]) -> str:
    """Return the address of an offer node: by its name, else by its id."""
    return address_of(str(entry.get("name") or "")) or address_of(str(entry["id"]))
