"""Groups an sql node's messages into transactions."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field

from vgd_kernel.features.sql.model import Result, SqlError
from vgd_kernel.model import Context, Message
from vgd_kernel.model.context import Timer
from vgd_kernel.model.errors import VgdError

MAX_MESSAGES = 10_000
"""Maximum number of messages in one transaction."""

Transact = Callable[[Sequence[Message]], Awaitable[Sequence[Result | None]]]


@dataclass(slots=True)
class _Batch:
    timer: Timer
    size: int | None
    waiting: list[tuple[Message, asyncio.Future[Result | None]]] = field(default_factory=list)

    def fail(self, text: str, code: str) -> None:
        for _, outcome in self.waiting:
            if not outcome.done():
                outcome.set_exception(SqlError(text, code))


class Batches:
    """Groups messages into transactions. Each message waits until its batch is committed."""

    def __init__(self, ctx: Context, transact: Transact, size: int | None, wait_s: float) -> None:
        """If ``size`` is None, each sequence (``msg.parts``) is one batch."""
        self._ctx, self._transact, self._size, self._wait_s = ctx, transact, size, wait_s
        self._open: dict[str, _Batch] = {}

    async def join(self, msg: Message) -> Result | None:
        """Return the result of a message once its batch is committed; None if that is postponed.

        Raises:
            SqlError: The batch failed, and nothing of it was written.
        """
        key, size = "", self._size
        if size is None:
            parts = msg.get("parts")
            if not isinstance(parts, Mapping):
                return (await self._transact([msg]))[0]
            count = parts.get("count")
            key, size = str(parts.get("id")), count if isinstance(count, int) else None
            if (size or 0) > MAX_MESSAGES:
                raise SqlError(
                    f"The sequence has {size:,} messages; the limit per transaction is "
                    f"{MAX_MESSAGES:,}. Send the rows as a single list."
                )
        if key not in self._open:
            self._open[key] = _Batch(self._ctx.after(self._wait_s, self._expire, key), size)
        batch = self._open[key]
        batch.size = size or batch.size
        outcome: asyncio.Future[Result | None] = asyncio.get_running_loop().create_future()
        batch.waiting.append((msg, outcome))
        if batch.size is not None and len(batch.waiting) >= batch.size:
            batch.timer.cancel()
            self._ctx.spawn(self._commit(self._open.pop(key)))
        return await outcome

    def _expire(self, key: str) -> None:
        batch = self._open.pop(key)
        if self._size is not None:
            self._ctx.spawn(self._commit(batch))
            return
        batch.fail(
            f"Only {len(batch.waiting)} messages of a sequence arrived within {self._wait_s:g} s; "
            f"expected {batch.size or 'its last one'}. Nothing from the sequence was written.",
            "sql-time",
        )

    async def _commit(self, batch: _Batch) -> None:
        waiting = [(msg, outcome) for msg, outcome in batch.waiting if not outcome.done()]
        if self._size is None and len(waiting) < len(batch.waiting):
            batch.fail("A message in the sequence was canceled, so nothing was written.", "sql")
            return
        try:
            results = await self._transact([msg for msg, _ in waiting])
        except Exception as error:  # noqa: BLE001 - reported with each message
            text = str(error) if isinstance(error, VgdError) else repr(error)
            code = getattr(error, "code", "sql")
            batch.fail(f"The transaction for {len(waiting):,} messages failed: {text}", code)
            return
        for (_, outcome), result in zip(waiting, results, strict=True):
            if not outcome.done():
                outcome.set_result(result)
