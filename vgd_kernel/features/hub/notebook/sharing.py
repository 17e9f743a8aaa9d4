"""What people of a hub share with each other, as Python sees it."""

from __future__ import annotations

from typing import Any

from vgd_kernel.notebook.cards import card
from vgd_kernel.notebook.server import connect


class Shares(list[dict[str, Any]]):
    """Shares (a ``list`` of ``dict``) that a cell shows as a table."""

    def _repr_html_(self) -> str:
        fields = ("kind", "title", "space", "to", "may", "by")
        rows = [[share[field] for field in fields] for share in self]
        return card("Shares", about="" if rows else "none", columns=fields, rows=rows)


def shares(space: str = "") -> Shares:
    """Return what you share with people and groups of the hub, or what a group's space does."""
    return Shares(connect(space=space).shares())


def shared_with_me() -> Shares:
    """Return what others share with you.

    ``Job(share["name"], share["space"])`` and ``Deployment(share["name"], share["space"])`` open
    them.
    """
    return Shares(connect().shared_with_me())


__all__ = ("Shares", "shared_with_me", "shares")
