"""Gives another server the secrets that were moved out of a flow when it was saved here."""

from __future__ import annotations

from pathlib import Path

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import installed
from vgd_kernel.services.base_client import BaseClient
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import has_moved_secrets
from vgd_kernel.settings import read_settings, secrets_folder


def with_own_secrets(server: BaseClient, entries: list[Entry]) -> list[Entry]:
    """Return a flow with those of its former literal secrets that a server lacks.

    The server moves them into its own store. Secrets that were typed into a form stay here.
    """
    moved = [entry for entry in entries if has_moved_secrets(entry)]
    if not moved:
        return entries
    store = SecretStore(secrets_folder(read_settings(Path.cwd())), installed())
    at_hand = {entry["id"] for entry in moved} - {problem.node for problem in store.missing(moved)}
    problems = server.check_flow(entries) if at_hand else []
    lacking = at_hand & {
        each["node"] for each in problems if (each["code"], each["severity"]) == ("secret", "error")
    }
    given = store.with_moved_secrets([entry for entry in moved if entry["id"] in lacking])
    by_id = {entry["id"]: entry for entry in given}
    return [by_id.get(entry["id"], entry) for entry in entries]


__all__ = ("with_own_secrets",)
