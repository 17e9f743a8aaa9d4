"""Notebook functions that list a hub user's shares."""

from __future__ import annotations

from typing import Any

from vgd_kernel.notebook.cards import card
from vgd_kernel.notebook.server import connect


class Shares(list[dict[str, Any]]):
    """A list of shares (dicts) that is displayed as a table."""

    def _repr_html_(self) -> str:
        fields = ("kind", "title", "space", "to", "may", "by")
        rows = [[share[field] for field in fields] for share in self]
        return card("Shares", about="" if rows else "none", columns=fields, rows=rows)


def shares(space: str = "") -> Shares:
    """Return what you, or a group's space, share with hub users and groups."""
    return Shares(connect(space=space).shares())


def shared_with_me() -> Shares:
    """Return what other users have shared with you.

    Open a share with ``Job(share["name"], share["space"])`` or
    ``Deployment(share["name"], share["space"])``.
    """
    return Shares(connect().shared_with_me())
