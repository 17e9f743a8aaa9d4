"""Conversation memory for model nodes and endpoints, stored in the node's state by session.

It survives edits of the node, and also restarts and moves if the flow's state is persisted.
"""

import asyncio
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager, nullcontext
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakValueDictionary

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX
from vgd_kernel.toolkit.llm.tools import own_session

Turn = dict[str, Any]

MAX_EXCHANGES = 20
"""The limit for the ``msg.history`` that an entrance sends."""

MAX_SESSIONS = 1_000
"""The limit per node; the least recently used session is evicted."""

MAX_CHARACTERS = 400_000
"""The limit per session, about 100,000 tokens; older exchanges are dropped."""

MAX_ID_LENGTH = 200

_OPENING = "[The conversation begins]"
_KEY = f"{DURABLE_PREFIX}session:"


@dataclass(frozen=True, slots=True)
class History:
    """The stored exchanges of a session.

    Attributes:
        exchanges: Oldest first; each has the turns from a question to its answer.
        is_untrusted: Retrieved text has entered it. That lasts, since answers may repeat the text.
    """

    exchanges: list[list[Turn]] = field(default_factory=list)
    is_untrusted: bool = False


def missed(known: Sequence[list[Turn]], exchanges: Sequence[list[Turn]]) -> Sequence[list[Turn]]:
    """Return the exchanges that follow the last known one, such as those of another branch."""
    if not known:
        return exchanges
    for ends in ((0, -1), (-1,), (0,)):  # the flow may have rewritten the question or the answer
        for at in reversed(range(len(exchanges))):
            if all(exchanges[at][end]["content"] == known[-1][end]["content"] for end in ends):
                return exchanges[at + 1 :]
    return ()


def session_of(msg: Message) -> str:
    """Return the id of a message's session; empty when it has none.

    Raises:
        FlowError: It is not a short text or a whole number.
    """
    id = own_session(msg)
    if id is None or (isinstance(id, (str, int)) and len(str(id)) <= MAX_ID_LENGTH):
        return "" if id is None else str(id)
    raise FlowError(
        f"msg.session is {id!r:.40}; expected a number or a string of at most {MAX_ID_LENGTH} "
        "characters."
    )


class Sessions:
    """The conversations of one node by session ID. A session with an empty ID is not stored."""

    def __init__(self, ctx: Context, max_exchanges: int) -> None:
        """Set the history length, and register the ``sessions`` and ``forget`` queries."""
        self._ctx = ctx
        self._max_exchanges = max_exchanges
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        ctx.offer("sessions", lambda: [key.removeprefix(_KEY) for key in self._keys()])
        ctx.offer("forget", self.forget)

    def turn(self, session: str) -> AbstractAsyncContextManager[Any]:
        """Return the lock that serializes the messages of one session."""
        return self._locks.setdefault(session, asyncio.Lock()) if session else nullcontext()

    def read(self, session: str) -> History:
        """Return what a session remembers."""
        record = self._ctx.state.get(_KEY + session)
        if record is None or not self._max_exchanges:
            return History()
        return History(record["exchanges"][-self._max_exchanges :], record["untrusted"])

    def recall(self, msg: Message) -> History:
        """Return a session's stored history, followed by the newer turns in ``msg.history``.

        Raises:
            FlowError: ``msg.history`` is not a list of the user's and the assistant's texts.
        """
        known = self.read(session_of(msg))
        if not self._max_exchanges or msg.get("history") is None:
            return known
        try:
            later = missed(known.exchanges, exchanges_of(msg["history"]))
        except FlowError:
            if known.exchanges:  # a flow may use the property for something else
                return known
            raise
        return History([*known.exchanges, *later][-self._max_exchanges :], known.is_untrusted)

    async def add(
        self,
        session: str,
        exchange: Sequence[Turn],
        *,
        is_untrusted: bool,
        earlier: Sequence[list[Turn]] = (),
    ) -> None:
        """Remember an exchange, without its images, and return when it is stored.

        Those of the ``earlier`` exchanges that the session has missed come first.
        """
        if not session or not self._max_exchanges:
            return
        state, before = self._ctx.state, self.read(session)
        exchanges = [
            *before.exchanges,
            *missed(before.exchanges, earlier),
            list(map(_as_words, exchange)),
        ]
        del exchanges[: -self._max_exchanges]
        sizes = [
            sum(len(str(turn.get("native") or turn["content"])) for turn in each)
            for each in exchanges
        ]
        while sum(sizes) > MAX_CHARACTERS:
            del exchanges[0], sizes[0]
        state[_KEY + session] = {
            "exchanges": exchanges,
            "untrusted": before.is_untrusted or is_untrusted,
            "used_s": self._ctx.time(),
        }
        stale = self._keys()[:-MAX_SESSIONS] if len(state) > MAX_SESSIONS else []
        for key in stale:
            del state[key]
        await self._ctx.persist(_KEY + session, *stale)

    async def forget(self, session: str) -> None:
        self._ctx.state.pop(f"{_KEY}{session}", None)
        await self._ctx.persist(f"{_KEY}{session}")

    def _keys(self) -> list[str]:
        """Return the state keys of the sessions, least recently used first."""
        state = self._ctx.state
        keys = (key for key in state if key.startswith(_KEY))
        return sorted(keys, key=lambda key: state[key]["used_s"])


def exchanges_of(history: Any) -> list[list[Turn]]:
    """Group ``msg.history`` into exchanges, each a user turn and the replies that follow it."""
    exchanges: list[list[Turn]] = []
    for turn in history if isinstance(history, list) else [None]:
        match turn:
            case {"role": "user", "content": str(text)}:
                exchanges.append([{"role": "user", "content": text}])
            case {"role": "assistant", "content": str(text)}:
                if text:  # providers refuse an empty turn, or one before a question
                    exchanges = exchanges or [[{"role": "user", "content": _OPENING}]]
                    exchanges[-1].append({"role": "assistant", "content": text})
            case _:
                raise FlowError(
                    f"msg.history is {history!r:.80}; expected a list of objects, each with a "
                    "role (user or assistant) and string content."
                )
    return exchanges


def _as_words(turn: Turn) -> Turn:
    """Return a turn whose content is text, which every provider can read later."""
    if isinstance(turn["content"], str):
        return turn
    blocks = ({"text": block} if isinstance(block, str) else block for block in turn["content"])
    texts = ("[image]" if "image_url" in block else block.get("text") for block in blocks)
    return {**turn, "content": "\n".join(filter(None, texts))}
