"""Notebook functions that create and list a hub user's shares."""

import contextlib
import logging
from typing import Any

from vgd_kernel.features.hub.client import HubCalls
from vgd_kernel.features.hub.sharing import Kind, Level, secrets_warning
from vgd_kernel.model.errors import VgdError
from vgd_kernel.notebook.cards import card
from vgd_kernel.notebook.server import connect


class Shares(list[dict[str, Any]]):
    """A list of shares (dicts) that is displayed as a table."""

    def _repr_html_(self) -> str:
        fields = ("kind", "title", "space", "to", "may", "by")
        rows = [[share[field] for field in fields] for share in self]
        return card("Shares", about="" if rows else "none", columns=fields, rows=rows)


def share_item(client: HubCalls, kind: Kind, name: str, to: str, may: Level) -> Shares:
    """Warn about an item's secrets in plain text, and share it."""
    secrets = []
    with contextlib.suppress(VgdError):  # sharing reports it
        secrets = client.plain_secrets(kind, name)
    if secrets:
        text = secrets_warning(f"This {kind}", secrets, may)
        if any(secret["is_movable"] for secret in secrets):
            text += "\nTo move them to the secret store, use `vgd share add --move-secrets`."
        logging.getLogger(__name__).warning(text)  # a warning would end scripts under -W error
    return Shares([client.share(kind, name, to, may)])


def shares(space: str = "") -> Shares:
    """Return what you, or a group's space, share with hub users and groups."""
    return Shares(connect(space=space).shares())


def shared_with_me() -> Shares:
    """Return what other users have shared with you.

    Open a share with ``Job(share["name"], share["space"])`` or
    ``Deployment(share["name"], share["space"])``.
    """
    return Shares(connect().shared_with_me())
