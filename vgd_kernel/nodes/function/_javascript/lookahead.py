"""Runs a pure function speculatively on its queued messages, to batch calls into the isolate.

One call into the isolate costs as much as handling ten messages there. When messages for several
nodes are interleaved in the queue, a function also runs on its later messages, and each result is
applied when its message's turn comes. This works only for code that cannot observe when it runs: it
reads its message and perhaps the clock, has no state, and never calls the host. If the inputs or
the current millisecond differ at the message's turn, the code runs again.
"""

from __future__ import annotations

import re
import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import msgspec

from vgd_kernel.model import Message
from vgd_kernel.nodes.function._javascript.analysis import (
    undeclared_names,
    use_of_msg,
    without_comments,
)
from vgd_kernel.nodes.function._javascript.bridge import are_held_twice, are_trees
from vgd_kernel.nodes.function._javascript.code import changes_globals, may_wait

if TYPE_CHECKING:
    from vgd_kernel.nodes.function._javascript.analysis import MessageUse
    from vgd_kernel.nodes.function.function import Function


MAX_BATCH = 256
"""Maximum number of messages in one speculative call."""

MAX_BATCH_WITH_CLOCK = 32
"""The limit for code that reads the clock: few larger batches finish within a millisecond."""

MIN_BATCH = 4
"""Smallest batch that is worth running speculatively."""

_SEES_MORE = re.compile(
    r"\b(?:context|flow|global|env|RED|console|set\w+|on|linkcall|performance)\b"
)
_SEES_CLOCK = re.compile(r"\bDate\b")
_ACTS = re.compile(
    r"\bnode\b|\breturn\b(?!\s*(?:msg|null)?[ \t]*(?:[;}\n]|\Z))"
    r"(?!\s*\[(?:msg|null|[\s,])*\]\s*(?:[;}]|\Z))"
)
"""Matches code that has side effects, or may return several messages for one output."""

_encode = msgspec.json.Encoder().encode
_decode_list = msgspec.json.Decoder(list[msgspec.Raw]).decode


def lookahead_for(config: Function, source: str, use: MessageUse | None) -> Lookahead | None:
    """Return a lookahead for the code, or None if the code could observe when it runs.

    Args:
        config: The node.
        source: All of its code, without comments.
        use: How it uses messages, or None if that is unknown.
    """
    if use is None or use.request or config.libs:
        return None
    if undeclared_names(source) or config.initialize.strip() or config.finalize.strip():
        return None
    if _SEES_MORE.search(source) or changes_globals(source):
        return None
    return Lookahead(use.names, sees_clock=_SEES_CLOCK.search(source) is not None)


def sees_only_message(config: Function) -> bool:
    """Return whether the code only modifies its message and forwards it synchronously."""
    source = without_comments(config.func)
    if _ACTS.search(source) or may_wait(config, in_nodejs=False):
        return False
    return lookahead_for(config, source, use_of_msg(config.func)) is not None


class Lookahead:
    """Precomputed effects of one function's upcoming messages.

    Attributes:
        limit: Maximum number of messages to look ahead.
    """

    def __init__(self, names: frozenset[str], *, sees_clock: bool) -> None:
        """``names`` are the message properties that the code may read."""
        self._names = names
        self._sees_clock = sees_clock
        self.limit = MAX_BATCH_WITH_CLOCK if sees_clock else MAX_BATCH
        self._known: deque[tuple[Message, bytes, int, msgspec.Raw]] = deque()
        self._texts: list[bytes] = []
        self._ms = 0

    def take(self, msg: Message) -> tuple[int, bytes] | None:
        """Return a message's number and effects, or None if they are missing or stale."""
        if not self._known:
            return None
        expected, seen, number, effects = self._known.popleft()
        if expected is msg and (not self._sees_clock or self._ms == _now_ms()):
            with suppress(TypeError, OverflowError, UnicodeEncodeError, ValueError):
                if _encode(self._part(msg)) == seen:
                    return number, bytes(effects)
        self._known.clear()
        return None

    def text_of(self, msgs: Sequence[Message]) -> bytes | None:
        """Return the properties that the code reads as JSON, or None if that would be lossy."""
        if not are_trees((self._part(msgs[0]),)):  # a cheap early exit: the rest are usually alike
            return None
        parts = list(map(self._part, msgs))
        if not are_trees(parts) or are_held_twice(parts, msgs):
            return None
        with suppress(OverflowError, UnicodeEncodeError, ValueError):
            self._texts = list(map(_encode, parts))
            text = b"[%s]" % b",".join(self._texts)
            return None if b"null" in text or b'"$vgd"' in text else text
        return None

    def run(self, msgs: Sequence[Message], first: int, enter: Callable[[], bytes]) -> None:
        """Run the messages that `text_of` encoded, numbered from ``first``; cache the effects."""
        began_ms = _now_ms()
        effects = _decode_list(enter())
        self._ms = _now_ms()
        if not self._sees_clock or began_ms == self._ms:
            entries = zip(
                msgs, self._texts, range(first, first + len(effects)), effects, strict=False
            )
            self._known.extend(entries)

    def _part(self, msg: Message) -> dict[str, Any]:
        names = self._names
        return {key: value for key, value in msg.items() if key in names}


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
