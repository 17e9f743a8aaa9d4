"""`RowStep`: handles a table in a running node, and reports its progress and cost."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from decimal import Decimal
from functools import cached_property
from statistics import fmean
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelError, Usage
from vgd_kernel.features.ai.models.spending import CHARACTERS_PER_TOKEN
from vgd_kernel.features.ai.rows.answers import Revalidate, StoredAnswers, TableAnswers
from vgd_kernel.features.ai.rows.columns import (
    Table,
    check_new_columns,
    is_frame,
    table_of,
    with_answers,
)
from vgd_kernel.features.ai.rows.failures import failure_summary, failure_warning
from vgd_kernel.features.ai.rows.model import RowModel
from vgd_kernel.features.ai.rows.node import RowNode
from vgd_kernel.features.ai.rows.prompts import RowPrompts, context_values
from vgd_kernel.features.ai.step_totals import add_earlier_steps
from vgd_kernel.features.tables.preview import ROW_PROMPT
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import VgdError
from vgd_kernel.toolkit.runtime.append_log import warn_of_failed_rows
from vgd_kernel.toolkit.runtime.step_progress import StepProgress

PROGRESS_S = 0.25


class RowStep(StepProgress):
    """Row mode for one running node. It shares itself, for progress bars and trials."""

    def __init__(
        self, ctx: Context, node: RowNode, model: RowModel, revalidate: Revalidate | None = None
    ) -> None:
        super().__init__(unit="rows")
        self._ctx, self._node, self._model = ctx, node, model
        self._revalidate = revalidate
        self._has_warned = False
        ctx.share(self)

    @cached_property
    def _stored(self) -> StoredAnswers:
        return StoredAnswers(self._ctx, self._model, self._revalidate, is_enabled=self._node.cache)

    async def answer(self, msg: Message) -> Message:
        """Return the message with the answers in its table.

        Raises:
            VgdError: The input is invalid, the model is unusable, or too many rows have failed.
        """
        began_s = self._ctx.now()
        table, answers = await self._prepare(msg)
        await self._ask_all(answers)
        result = await asyncio.to_thread(with_answers, self._node, table, answers.of_rows())
        seconds = self._ctx.now() - began_s
        self._report(msg, answers, seconds)
        _put_result(msg, result)
        msg["usage"] = replace(answers.spent, seconds=seconds, cached=answers.cached_rows).to_json()
        msg["usage_by_column"] = msg.get("usage_by_column", {}) | self._usage_by_column(answers)
        return add_earlier_steps(msg)

    async def try_rows(self, msg: Message, count: int, total: int | None) -> tuple[int, str]:
        """Implement `vgd_kernel.features.tables.inspection.trials.TriesRows`."""
        table, answers = await self._prepare(msg)
        await answers.ask(answers.missing(count), max_failed=1)
        head = table[:count] if isinstance(table, list) else table.head(count)
        _put_result(msg, with_answers(self._node, head, answers.of_rows(count)))
        total = total or len(table)
        return total, await asyncio.to_thread(self._estimate, answers, total)

    def warn_of_whole_table(self, msg: Message) -> None:
        """Warn once if a table is about to become a single prompt."""
        payload: Any = msg.get("payload")
        is_query_result = "sql" in msg and isinstance(payload, list)
        if (is_frame(payload) or is_query_result) and len(payload) > 1 and not self._has_warned:
            self._has_warned = True
            text = (
                f"The table's {len(payload):,} rows became one prompt, with one answer. For an "
                'answer per row, set column="NAME", or select "For each row of a table".'
            )
            self._ctx.log(text, level="warn", msg=msg)

    async def _prepare(self, msg: Mapping[str, Any]) -> tuple[Table, TableAnswers]:
        table = await asyncio.to_thread(table_of, msg)
        check_new_columns(self._node, table)
        prompts = RowPrompts(self._node, msg, table, context_values(self._ctx))
        answers = TableAnswers(self._model, self._stored, await asyncio.to_thread(list, prompts))
        await answers.load()
        return table, answers

    async def _ask_all(self, answers: TableAnswers) -> None:
        self._show_progress(answers)
        timer = self._ctx.every(PROGRESS_S, self._show_progress, answers)
        try:
            await answers.ask(answers.missing(), self._node.max_failed)
            if answers.exceeds(self._node.max_failed):
                raise ModelError(
                    f"{answers.failed_rows:,} of {len(answers.prompts):,} rows failed, which is "
                    f"more than max_failed={self._node.max_failed:g} allows, so the step stopped. "
                    f"{failure_summary(answers.failures())}",
                    code="rows",
                )
        except VgdError as error:
            self._ctx.status("red", "ring", f"stopped · {_status(answers)}")
            if self._stored.is_enabled and any(each.cells for each in answers.by_prompt.values()):
                error.args = (f"{error} The answers so far are cached for the next run.",)
            raise
        except asyncio.CancelledError:
            self._ctx.status("grey", "ring", f"canceled · {_status(answers)}")
            raise
        finally:
            timer.cancel()
            self.total = 0

    def _show_progress(self, answers: TableAnswers) -> None:
        self.done, self.total = answers.done_rows, len(answers.prompts)
        self.text = " · ".join([*_failures(answers), *_facts(answers)])
        self._ctx.status("blue", "dot", _status(answers))

    def _report(self, msg: Message, answers: TableAnswers, duration_s: float) -> None:
        from vgd_kernel.features.tables.steps.step import add_warnings  # only tables need it

        warnings = []
        if answers.failed_rows:
            column = self._node.error_column_name()
            warnings.append(failure_warning(answers.failures(), len(answers.prompts), column))
            warn_of_failed_rows(self._ctx, msg, warnings[-1])
        if fallbacks := [each.fallback for each in answers.of_rows() if each.fallback]:
            warnings.append(
                f'The fallback model "{fallbacks[0]}" answered {len(fallbacks):,} of '
                f"{len(answers.prompts):,} rows. The next run asks about them again."
            )
            self._ctx.log(warnings[-1], level="warn", msg=msg)
        add_warnings(msg, warnings)
        text, details = _status(answers), {"duration_s": duration_s}
        self._ctx.status("yellow" if warnings else "green", "dot", text, details=details)

    def _usage_by_column(self, answers: TableAnswers) -> dict[str, dict[str, Any]]:
        """Count cached answers too, so that a rerun compares two prompts as the first run did."""
        every = answers.by_prompt.values()
        own = self._model.priced(sum((each.usage for each in every if not each.fallback), Usage()))
        usage = sum((each.usage for each in every if each.fallback), own)
        total = {
            "model": self._model.name,
            "input_tokens": usage.input_tokens,
            "output_tokens": usage.output_tokens,
            "cost": usage.cost,
        }
        return {name: dict(total) for name in self._node.answer_columns()}

    def _estimate(self, answers: TableAnswers, total: int) -> str:
        """Describe what a run would take, from the known answers and the prompts' lengths."""
        known = {prompt: each.usage for prompt, each in answers.by_prompt.items() if each.cells}
        if not known:
            return "No row was answered, so there is no estimate."
        pending = set(filter(None, answers.prompts))
        if self._stored.is_enabled:
            pending -= known.keys()
        unseen = total - len(answers.prompts)  # an earlier step has passed on only its trial
        count = len(pending) + unseen
        if not count:
            return "All answers are cached, so a run costs nothing."
        amount = f"up to {count:,}" if unseen else f"{count:,}"
        text = f"Still to ask: {amount} of {total:,} rows"
        sample = sum(known.values(), Usage())
        if not sample.input_tokens:  # an embedding model in this process
            return f"{text}."
        usual_length = fmean(len(prompt.text) for prompt in known)
        extra_length = sum(len(prompt.text) - usual_length for prompt in pending)
        scale = count / len(known)
        read = max(0, round(sample.input_tokens * scale + extra_length / CHARACTERS_PER_TOKEN))
        written = round(sample.output_tokens * scale)
        growth = (read + written) / (sample.input_tokens + sample.output_tokens)
        cost = None if sample.cost is None else sample.cost * growth
        cost = self._model.priced(Usage(read, written, cost)).cost
        price = "at an unknown price" if cost is None else f"cost {_amount(cost)}"
        return f"{text}. Estimate: {read + written:,} tokens, {price}."


def _put_result(msg: Message, result: Table) -> None:
    msg["payload"] = result[0] if isinstance(msg["payload"], Mapping) else result
    for name in (ROW_PROMPT, "system"):  # they must not reach the next model
        msg.pop(name, None)


def _status(answers: TableAnswers) -> str:
    """Return the most important facts first, because the canvas truncates a long status."""
    total = len(answers.prompts)
    rows = "1 row" if total == 1 else f"{total:,} rows"
    if answers.done_rows < total:
        rows = f"{answers.done_rows:,} of {rows}"
    return " · ".join([*_failures(answers), rows, *_facts(answers)])


def _failures(answers: TableAnswers) -> list[str]:
    return [f"{answers.failed_rows:,} failed"] if answers.failed_rows else []


def _facts(answers: TableAnswers) -> list[str]:
    counts = {
        "tokens": answers.spent.input_tokens + answers.spent.output_tokens,
        "cached": answers.cached_rows,
        "empty": answers.empty_rows,
    }
    facts = [f"{count:,} {name}" for name, count in counts.items() if count]
    if answers.spent.cost:
        facts.insert(0, f"cost {_amount(answers.spent.cost)}")
    return facts


def _amount(cost: float) -> str:
    """Return two decimals, or two significant digits of a small amount."""
    return f"{cost:,.2f}" if cost >= 0.1 else format(Decimal(f"{cost:.2g}"), "f")
