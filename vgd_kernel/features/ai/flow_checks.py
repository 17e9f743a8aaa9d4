"""Flow checks for chat models without an API key, and wires that bypass a graph's start."""

from collections.abc import Iterable, Iterator

from vgd_kernel.features.ai.graph_model import is_drawn, side_entrances
from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.errors import Problem

NEED_KEY = ("openai", "anthropic", "azure", "gemini", "openrouter")
"""Providers that require an API key."""


def check(view: View) -> Iterator[Problem]:
    """Yield what would fail only when a model is asked or a graph runs."""
    yield from check_graphs(view)
    for entry in view.of_type("chat model"):
        if entry.get("provider") in NEED_KEY and not _has_key(entry):
            action = "Enter it in the node's form, where it is stored as a secret."
            seen = f"No API key is set for {entry['provider']}"
            yield make_problem(entry, "", seen, "", action, code="secret")


def check_graphs(view: View) -> Iterable[Problem]:
    if not any(map(is_drawn, view.document)):
        return ()
    return side_entrances(expand(view.document))


def _has_key(entry: Entry) -> bool:
    own, credentials = entry.get("vgd"), entry.get("credentials")
    is_stored = isinstance(own, dict) and own.get("secrets") not in (None, [], ["headers"])
    return bool(is_stored or (isinstance(credentials, dict) and credentials.get("key")))
