"""Collects one table from each input of a node, for *append tables* and *pipe*."""

from collections.abc import Awaitable, Callable, Sequence

from vgd_kernel.features.tables.http_errors import warn_of_http_error
from vgd_kernel.features.tables.steps.gap_notes import note_inputs, received_gaps
from vgd_kernel.features.tables.steps.matcher import (
    LONG_WAIT_S,
    MAX_WAITING,
    InputTable,
    Matcher,
    sequence_length,
)
from vgd_kernel.features.tables.steps.step import add_warnings
from vgd_kernel.features.tables.steps.waiting_tables import WaitingTables, without_sender
from vgd_kernel.features.tables.steps.warnings import expect_inputs
from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.errors import QueueFullError
from vgd_kernel.model.message import SENDER, step_results
from vgd_kernel.toolkit.runtime.buffering import lacking_parts
from vgd_kernel.toolkit.runtime.platform_context import platform


def group_handler(
    ctx: Context,
    combine: Callable[[list[Message]], Awaitable[Message | None]],
    *,
    inputs: Callable[[], Sequence[str]],
    verb: str,
    input_of: Callable[[str], str] = str,
    on_wait: Callable[[Message, Matcher], None] = lambda msg, matcher: None,
    gathers_sequences: bool = False,
) -> Receive:
    """Return a handler that holds tables until each input has one.

    Args:
        combine: Takes a message for each input. The first has the warnings of all.
        inputs: Returns the names of the inputs, in their order.
        verb: What happens to the tables, for messages: ``appended``.
        input_of: Returns the input for a sender's ID. A table for no input is a group by itself.
        on_wait: Is called with each message that has to wait.
        gathers_sequences: In a batch, the parts of a sequence on the only input are one group.
    """
    matcher = Matcher()
    waiting = WaitingTables(ctx, matcher, inputs())

    def is_gathered(table: InputTable) -> bool:
        is_single = gathers_sequences and table.parts and len(inputs()) == 1
        return bool(is_single) and platform(ctx).is_in_batch

    def lacking() -> str:
        if not (first := next(filter(is_gathered, matcher.tables), None)):
            return ""
        parts = matcher.sequence_of(first)
        return lacking_parts(len(parts), sequence_length(parts))

    expect_inputs(ctx, lambda: len(matcher.tables), "Check that every input sends one.", lacking)

    def wait(table: InputTable) -> None:
        ctx.status("blue", "ring", "waiting for the other tables")
        on_wait(table.msg, matcher)

    async def work(msg: Message) -> Message | None:
        warn_of_http_error(ctx, msg)
        table = InputTable(input_of(msg.get(SENDER, "")), dict(msg), ctx.time())
        msg.pop(SENDER, None)
        if is_part := is_gathered(table):
            group, warning = matcher.match_sequence(table), ""
        else:
            group, warning = _match(matcher, table, inputs(), verb)
        if not group:
            wait(table)
            return None
        messages = [msg if member is table else without_sender(member.msg) for member in group]
        if is_part and (outer := messages[0].pop("parts").get("parts")):
            messages[0]["parts"] = outer
        for other in messages[1:]:
            add_warnings(messages[0], other.get("warnings"))
        messages[0] |= step_results(messages)
        note_inputs(ctx, messages[0], [received_gaps(ctx, member.msg) for member in group])
        if warning:
            ctx.log(warning, level="warn")
            add_warnings(messages[0], [warning])
        with waiting.using(group, table):
            return await combine(messages)

    for restored in matcher.tables:
        wait(restored)
    return ctx.parallel(work, at_once=1)


def _match(
    matcher: Matcher, table: InputTable, inputs: Sequence[str], verb: str
) -> tuple[list[InputTable], str]:
    """Return the group that a table completes, and a warning if it may not belong together.

    Raises:
        QueueFullError: Too many tables are waiting; the oldest was dropped.
    """
    if table.input not in inputs:
        return [table], ""
    group = matcher.match_all(table, inputs)
    if len(matcher.tables) > MAX_WAITING + len(inputs):
        matcher.drop(matcher.tables[0].msg)
        raise QueueFullError(
            f"Over {MAX_WAITING} tables are waiting to be {verb}, so the oldest was "
            "dropped. Check that every connected node sends a table."
        )
    if matcher.twins:  # the tables were matched by message ID, so they belong together
        return group, ""
    # In arrival order, an old partner or a leftover table suggests that the inputs are out of step.
    is_old = any(table.since_s - member.since_s > LONG_WAIT_S for member in group)
    if not is_old and not matcher.tables:
        return group, ""
    return group, (
        f"One of the {verb} tables may be out of date, because tables are combined in arrival "
        "order. Trigger all of them from the same node."
    )
