"""Counts the model requests that are made for a tool call, also if the call then fails."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from vgd_kernel.features.ai.chat_models import Usage
from vgd_kernel.model.errors import CallError
from vgd_kernel.model.message import Message

OWN_CALL = "vgd_counted"
"""A key in LangChain's metadata that marks the requests of a *chat model* node."""

_open: dict[str, list[Usage]] = {}
"""The requests of each tool call in progress, by the call's ID."""


class ToolFailedError(CallError):
    """The flow of a tool has failed; ``usage`` is what its models used until then."""

    def __init__(self, text: str, usage: Usage) -> None:
        super().__init__(text)
        self.usage = usage


@contextmanager
def counting(call: str) -> Iterator[list[Usage]]:
    """Collect the requests for a call."""
    requests = _open[call] = []
    try:
        yield requests
    finally:
        del _open[call]


def count_for_caller(msg: Message, usage: Usage) -> None:
    """Add usage to the tool call that a message belongs to, if there is one."""
    for call in _open.keys() & calls_of(msg):
        _open[call].append(usage)


def calls_of(msg: Message) -> list[str]:
    """Return the IDs of the calls to which a message will return."""
    sources = msg.get("_linkSource")
    sources = sources if isinstance(sources, list) else ()
    return [str(source.get("id")) for source in sources if isinstance(source, dict)]
