"""Results of code that ran before its turn, for functions whose messages do not stand in a row.

A call into the isolate costs as much as ten messages in it. Where the queue holds messages for
several nodes in turn, a function runs on its next ones as well, and what comes of each is carried
out when its turn comes. That is so only for code that nothing tells when it runs: it sees
values of its message and maybe the clock, keeps nothing, and asks nobody. What it saw is compared
at its turn, the clock by its milliseconds; when that differs, the code runs again.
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
from vgd_kernel.nodes.function._javascript.border import are_held_twice, are_trees
from vgd_kernel.nodes.function._javascript.code import changes_globals, may_wait
from vgd_kernel.nodes.function._javascript.needs import (
    undeclared_names,
    use_of_msg,
    without_comments,
)

if TYPE_CHECKING:
    from vgd_kernel.nodes.function._javascript.needs import MessageUse
    from vgd_kernel.nodes.function.function import Function


MOST = 256
"""Messages ahead: so many share the price of a call."""

MOST_WITH_CLOCK = 32
"""The same where the clock is seen: more would seldom have their turn within a millisecond."""

FEWEST = 4
"""Messages that are worth the trouble."""

_SEES_MORE = re.compile(
    r"\b(?:context|flow|global|env|RED|console|set\w+|on|linkcall|performance)\b"
)
_SEES_CLOCK = re.compile(r"\bDate\b")
_ACTS = re.compile(
    r"\bnode\b|\breturn\b(?!\s*(?:msg|null)?[ \t]*(?:[;}\n]|\Z))"
    r"(?!\s*\[(?:msg|null|[\s,])*\]\s*(?:[;}]|\Z))"
)
"""Code that tells somebody something, or may return several messages for one output."""

_text = msgspec.json.Encoder().encode
_pieces = msgspec.json.Decoder(list[msgspec.Raw]).decode


def ahead_of(config: Function, source: str, use: MessageUse | None) -> Ahead | None:
    """Return what keeps the results of code; None when something may tell when it runs.

    Args:
        config: The node.
        source: All of its code, without comments.
        use: What it does with messages, None when that is not certain.
    """
    if use is None or use.request or config.libs:
        return None
    if undeclared_names(source) or config.initialize.strip() or config.finalize.strip():
        return None
    if _SEES_MORE.search(source) or changes_globals(source):
        return None
    return Ahead(use.names, sees_clock=_SEES_CLOCK.search(source) is not None)


def sees_only_message(config: Function) -> bool:
    """Tell whether code does nothing but to change its message and to hand it on, at once."""
    source = without_comments(config.func)
    if _ACTS.search(source) or may_wait(config, in_nodejs=False):
        return False
    return ahead_of(config, source, use_of_msg(config.func)) is not None


class Ahead:
    """What came of the next messages of one function.

    Attributes:
        most: How many messages it is worth to look for.
    """

    def __init__(self, names: frozenset[str], *, sees_clock: bool) -> None:
        """Start with nothing; ``names`` are the properties that the code may see."""
        self._names = names
        self._sees_clock = sees_clock
        self.most = MOST_WITH_CLOCK if sees_clock else MOST
        self._known: deque[tuple[Message, bytes, int, msgspec.Raw]] = deque()
        self._texts: list[bytes] = []
        self._ms = 0

    def take(self, msg: Message) -> tuple[int, bytes] | None:
        """Return the number of a message and what came of it, None when that is not known."""
        if not self._known:
            return None
        expected, seen, number, effects = self._known.popleft()
        if expected is msg and (not self._sees_clock or self._ms == _now_ms()):
            with suppress(TypeError, OverflowError, UnicodeEncodeError, ValueError):
                if _text(self._part(msg)) == seen:
                    return number, bytes(effects)
        self._known.clear()
        return None

    def text_of(self, msgs: Sequence[Message]) -> bytes | None:
        """Return what the code sees of messages; None when that is more than JSON tells."""
        if not are_trees((self._part(msgs[0]),)):  # as the others are, usually
            return None
        parts = list(map(self._part, msgs))
        if not are_trees(parts) or are_held_twice(parts, msgs):
            return None
        with suppress(OverflowError, UnicodeEncodeError, ValueError):
            self._texts = list(map(_text, parts))
            text = b"[%s]" % b",".join(self._texts)
            return None if b"null" in text or b'"$vgd"' in text else text
        return None

    def run(self, msgs: Sequence[Message], first: int, enter: Callable[[], bytes]) -> None:
        """Keep what comes of the messages that `text_of` read; ``first`` is the first number."""
        began_ms = _now_ms()
        found = _pieces(enter())
        self._ms = _now_ms()
        if not self._sees_clock or began_ms == self._ms:
            each = zip(msgs, self._texts, range(first, first + len(found)), found, strict=False)
            self._known.extend(each)

    def _part(self, msg: Message) -> dict[str, Any]:
        names = self._names
        return {key: value for key, value in msg.items() if key in names}


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
