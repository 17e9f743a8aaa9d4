"""Sums token usage over a drawn graph's steps, and passes the ``truncated`` flag to later steps.

A message lists each answer that led to it under a unique key, so that those from before a fork
count once where its branches meet.
"""

import secrets
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from vgd_kernel.features.ai.chat_models import Usage
from vgd_kernel.model.message import Message

USAGES = "_usages"
_EARLIER = "_earlierSteps"


def at_start(msg: Message) -> Message:
    """Return a graph's first message, with its existing usage recorded as the first entry."""
    msg = {key: msg[key] for key in msg if key != USAGES}
    with suppress(KeyError, TypeError):  # there is none, or the flow uses the name otherwise
        msg[USAGES] = {"input": Usage(**msg["usage"]).to_json()}
    return msg


def for_model(msg: Message, *, keeps_truncated: bool) -> Message:
    """Return the input of a model step, which calls `add_earlier_steps` on its answer."""
    return msg | {_EARLIER: {"truncated": keeps_truncated and msg.get("truncated") is True}}


def add_earlier_steps(msg: Message, *, has_usage: bool = True) -> Message:
    """Add earlier steps' ``usage`` and ``truncated`` to a graph step's answer, in place."""
    if earlier := msg.pop(_EARLIER, None):
        if earlier["truncated"]:
            msg["truncated"] = True
        if has_usage:
            msg |= _totals(msg.get(USAGES, {}) | {secrets.token_hex(6): msg["usage"]})
    return msg


def recounted(msg: Message) -> Message:
    """Return the merged message of several branches with their total."""
    return msg | _totals(msg[USAGES]) if USAGES in msg else msg


def for_join(msgs: Sequence[Message]) -> list[Message]:
    """Return the inputs of a *join* node, each with the totals of its whole sequence."""
    ids = [str(p.get("id")) if isinstance(p := msg.get("parts"), dict) else "" for msg in msgs]
    usages: defaultdict[str, dict[str, Any]] = defaultdict(dict)
    for id, msg in zip(ids, msgs, strict=True):
        usages[id] |= msg.get(USAGES, {})
    totals = {id: _totals(each) for id, each in usages.items() if each}
    for id, msg in zip(ids, msgs, strict=True):
        if id in totals and msg.get("truncated") is True:
            totals[id]["truncated"] = True
    return [msg | totals.get(id, {}) for id, msg in zip(ids, msgs, strict=True)]


def _totals(usages: dict[str, Any]) -> Message:
    total = sum((Usage(**each) for each in usages.values()), Usage())
    return {USAGES: usages, "usage": total.to_json()}
