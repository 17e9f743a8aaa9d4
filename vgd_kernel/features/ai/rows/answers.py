"""Collects the answers for the rows of one table, from the cache and from the model."""

import asyncio
import hashlib
import json
import sqlite3
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelError, Usage
from vgd_kernel.features.ai.rows.cache import CacheFile, DiskCache
from vgd_kernel.features.ai.rows.failures import EMPTY_INPUT
from vgd_kernel.features.ai.rows.model import Answer, RowModel, RowPrompt
from vgd_kernel.model import Context
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.tasks import cancel_and_wait

MAX_EQUAL_REJECTIONS = 10
"""Some servers answer a wrong model name or option with status 400, as they do a bad row."""

_NO_INPUT = Answer(error=EMPTY_INPUT)

Revalidate = Callable[[Mapping[RowPrompt, Answer]], Awaitable[dict[RowPrompt, Answer]]]
"""Makes the cells of cached answers from `Answer.raw`, and leaves out those that are invalid."""


class StoredAnswers:
    """A node's cached answers by prompt. If the cache is unusable, the node works without it."""

    def __init__(
        self, ctx: Context, model: RowModel, revalidate: Revalidate | None, *, is_enabled: bool
    ) -> None:
        self.is_enabled = is_enabled
        self._ctx, self._model, self._revalidate = ctx, model, revalidate
        self._identity = ""
        self._file = ctx.service(CacheFile)
        self._cache = DiskCache(self._file)
        ctx.on_close(lambda: asyncio.to_thread(self._cache.close))

    async def get(self, prompts: Iterable[RowPrompt]) -> dict[RowPrompt, Answer]:
        answers = {}

        def read() -> None:
            by_key = {self._key(prompt): prompt for prompt in prompts}
            for key, (content, *usage) in self._cache.get(by_key).items():
                cells, raw = ((), content) if isinstance(content, str) else (content, "")
                answers[by_key[key]] = Answer(cells, Usage(*usage), raw=raw)

        await self._in_thread(read)
        return await self._revalidate(answers) if self._revalidate else answers

    async def put(self, answers: Mapping[RowPrompt, Answer]) -> None:
        """Store the answers that the node's own model has given."""

        def write() -> None:
            records = {
                self._key(prompt): _record(answer)
                for prompt, answer in answers.items()
                if not answer.error and not answer.fallback
            }
            self._cache.put(records)

        await self._in_thread(write)

    def _key(self, prompt: RowPrompt) -> bytes:
        return hashlib.sha256(json.dumps([self._identity, *prompt]).encode()).digest()

    async def _in_thread(self, work: Callable[[], None]) -> None:
        if not self.is_enabled:
            return
        self._identity = self._identity or json.dumps(await self._model.identity())
        try:
            await asyncio.to_thread(work)
        except (sqlite3.Error, OSError) as error:
            self.is_enabled = False
            self._ctx.log(
                f"Cannot use the answer cache {self._file.path}: {error}. The next run will ask "
                "about these rows again. Check the disk and the permissions, or delete the file.",
                level="warn",
            )


def _record(answer: Answer) -> list[Any]:
    usage = answer.usage
    return [answer.raw or answer.cells, usage.input_tokens, usage.output_tokens, usage.cost]


class TableAnswers:
    """The answers for one table so far.

    Attributes:
        prompts: The prompt of each row; None if its input is empty.
        by_prompt: The answers and failures. Rows with equal prompts share one.
        spent: The usage of this run's requests.
    """

    def __init__(
        self, model: RowModel, stored: StoredAnswers, prompts: Sequence[RowPrompt | None]
    ) -> None:
        self._model, self._stored = model, stored
        self._row_counts = Counter(filter(None, prompts))
        self.prompts = prompts
        self.by_prompt: dict[RowPrompt, Answer] = {}
        self.spent = Usage()
        self.empty_rows = self.done_rows = prompts.count(None)
        self.failed_rows = self.cached_rows = 0

    def of_rows(self, count: int | None = None) -> list[Answer]:
        """Return the answers of the first rows, or of all, once they have been asked."""
        return [self.by_prompt[prompt] if prompt else _NO_INPUT for prompt in self.prompts[:count]]

    def missing(self, count: int | None = None) -> list[RowPrompt]:
        """Return the distinct unanswered prompts of the first rows, or of all."""
        distinct = dict.fromkeys(filter(None, self.prompts[:count]))
        return [prompt for prompt in distinct if prompt not in self.by_prompt]

    def failures(self) -> dict[int, str]:
        """Return the error of each row that has failed so far, by the row's position."""
        return {
            position: error
            for position, prompt in enumerate(self.prompts)
            if prompt and prompt in self.by_prompt and (error := self.by_prompt[prompt].error)
        }

    def exceeds(self, max_failed: float) -> bool:
        """Return whether more than this share of the rows with an input have failed."""
        return self.failed_rows / max(1, len(self.prompts) - self.empty_rows) > max_failed

    async def load(self) -> None:
        """Take the answers that are cached."""
        self.by_prompt = await self._stored.get(self._row_counts)
        self.cached_rows = sum(self._row_counts[prompt] for prompt in self.by_prompt)
        self.done_rows += self.cached_rows

    async def ask(self, prompts: Sequence[RowPrompt], max_failed: float) -> None:
        """Ask the model until all prompts are answered, or too many rows have failed.

        Raises:
            VgdError: No further row can succeed. Requests in progress were completed and cached,
                because they are paid for.
        """
        size = self._model.batch_size
        batches = (prompts[start : start + size] for start in range(0, len(prompts), size))
        errors: list[VgdError] = []

        async def work() -> None:
            for batch in batches:
                if errors or self.exceeds(max_failed):
                    return
                try:
                    await self._ask_batch(batch)
                except VgdError as error:
                    errors.append(error)

        count = min(self._model.at_once, len(prompts))
        workers = [asyncio.ensure_future(work()) for _ in range(count)]
        try:
            await asyncio.gather(*workers)
        finally:
            await cancel_and_wait(*workers, ignore_errors=True)
        if errors:
            raise errors[0]

    async def _ask_batch(self, prompts: Sequence[RowPrompt]) -> None:
        try:
            answers = dict(zip(prompts, await self._model.ask(prompts), strict=True))
        except ModelError as error:
            if error.is_lasting or self._rejects_every_row(error):
                raise
            if len(prompts) > 1:  # find out which of them is the cause
                for prompt in prompts:
                    await self._ask_batch([prompt])
                return
            answers = {prompts[0]: Answer(usage=error.usage, error=str(error))}
        self.by_prompt |= answers
        for prompt, answer in answers.items():
            self.spent += answer.usage
            self.done_rows += self._row_counts[prompt]
            if answer.error:
                self.failed_rows += self._row_counts[prompt]
        # before the next request, so that a kill loses only the requests in progress
        await self._stored.put(answers)

    def _rejects_every_row(self, error: ModelError) -> bool:
        """Return whether all rows so far were rejected with the same unexplained error."""
        if not error.status or len(self.by_prompt) + 1 < MAX_EQUAL_REJECTIONS:
            return False
        return all(answer.error == str(error) for answer in self.by_prompt.values())
