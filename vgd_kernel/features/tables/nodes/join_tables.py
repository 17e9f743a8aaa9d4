"""The join tables node: two tables side by side by their keys, or one below the other."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self

from pydantic import Field, model_validator

from vgd_kernel.features.tables.empty_lists import is_blank
from vgd_kernel.features.tables.http_errors import warn_of_http_error
from vgd_kernel.features.tables.preview import Arrival, Decision, FieldError, Preview
from vgd_kernel.features.tables.steps.frames import table_payload, to_frame
from vgd_kernel.features.tables.steps.gap_notes import Gaps, note_inputs, received_gaps
from vgd_kernel.features.tables.steps.joins import (
    How,
    appended,
    common_columns,
    comparable_keys,
    crossed,
    joined,
    key_columns,
)
from vgd_kernel.features.tables.steps.matcher import LONG_WAIT_S, MAX_WAITING, InputTable, Matcher
from vgd_kernel.features.tables.steps.planning import hold
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import (
    AppendedRows,
    PairedRows,
    PairKeys,
    RowRelation,
)
from vgd_kernel.features.tables.steps.step import (
    StepInputs,
    StepResult,
    TableStep,
    add_warnings,
    step_spec,
)
from vgd_kernel.features.tables.steps.table import Matches, Table, quoted
from vgd_kernel.features.tables.steps.waiting_tables import WaitingTables, without_sender
from vgd_kernel.features.tables.steps.warnings import expect_inputs
from vgd_kernel.model import Context, Label, Message, Phrase, Receive, Rows, text_field
from vgd_kernel.model.errors import ExpressionError, QueueFullError
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import SENDER, step_results
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.row_numbers import Jumps, jumps_of, note_jumps

if TYPE_CHECKING:
    import pandas as pd


_NO_SECOND_TABLE = (
    'This join needs two tables. Choose one under "Second table", or connect a table to each input.'
)
_MATCHES = {"how": ["left", "inner", "right", "outer", "semi", "anti", "asof"]}
_AS_OF = {"how": ["asof"]}
_ADDS_BY_KEYS = {"how": ["left", "inner", "right", "outer", "asof"]}
_ADDS_COLUMNS = {"how": [*_ADDS_BY_KEYS["how"], "cross"]}

_FIRST, _SECOND = _INPUTS = ("first", "second")
"""The names of the inputs, which are stored with waiting tables."""


class JoinKey(Item):
    """Two columns that have to be equal."""

    column: Text = Field(default="", title="In the first table")
    other: Text = Field(default="", title="In the second table")


_KEYS = {"keys": Rows(JoinKey, (Phrase("{column}[ = {other}]"),), " and ")}


class JoinTables(TableStep):
    """Joins two tables on key columns, or appends one table to the other.

    Wire the first table to the input **1st** and the second table to **2nd**. If a topic names the
    **second table**, the node has one input for both.

    Rows match when their **keys** are equal. With no keys selected, all columns with the same name
    are used. A missing key never matches. A name that both tables have gets the **suffix** `_2` in
    the second, or your `suffixes=("_x", "_y")`. The result has each key once, unless you set
    `keep_keys=True`.

    The status counts the **rows without a match**. You can make the join fail on them instead. That
    applies to the first table, in a right join to the second, and in an outer join to both. A
    later sum warns if it is 0 only because a column that is calculated from both tables is empty in
    these rows. That does not reach past code, SQL, groups or an unpivot.

    Keys keep their values. The number 7 matches the text `7`, but not `007`. A warning reports keys
    that differ only in case, spaces or number format (also `9:30` and `09:30:00`),
    and you can choose to **ignore** each.

    An **as-of join** finds the closest date, time or number in the last key, such as the latest
    rate for each order. Any other keys must be equal. All rows of the first table are kept.

    A **cross join** has no keys. It combines every row with every row of the second table.

    If a key occurs more than once in the second table, the join produces a row for each match, and
    a warning gives the row counts. A join fails if it would exceed 20 million rows.

    A right or outer join of a numeric key with a text key gives a text key.

    A table of up to about 8 MB that waits for the other one survives the restart of a deployment.
    The log reports a table that cannot be stored.

    **Input**: tables in `payload`. The node waits until it has both. With **Reuse the second
    table**, the latest second table is joined with every first table. **Output**: the first table's
    message, with the result.
    """

    spec = step_spec(
        "join tables",
        icon="merge",
        summary=(
            Phrase("second below first", {"how": ["append"]}),
            Phrase("every pair of rows", {"how": ["cross"]}),
            Phrase("on {keys}, as-of", _AS_OF, _KEYS),
            Phrase("on {keys}, {how}", rows=_KEYS),
            Phrase("on common columns, as-of", _AS_OF),
            Phrase("on common columns, {how}"),
        ),
        summary_replaces_label=True,
        needs=("keys.column",),
        roles=("combines inputs",),
        tags=(
            "merge",
            "lookup",
            "vlookup",
            "combine",
            "match",
            "append",
            "union",
            "concatenate",
            "joiner",
            "value lookup",
            "asof",
            "as-of join",
            "nearest",
            "cross join",
        ),
        labels=(
            Label("append tables", {"how": ["append"]}),
            Label("cross join", {"how": ["cross"]}),
            Label("join on {keys.0.column}"),
        ),
        form={
            "right": hint(widget="sender"),
            "keys": hint(when=_MATCHES),
            "keys.column": hint(widget="column", empty="all common columns"),
            "keys.other": hint(widget="column", table="right", empty="the same name"),
            "how": hint(
                labels={
                    "left": "All rows from the first table (left join)",
                    "inner": "Only matching rows (inner join)",
                    "right": "All rows from the second table (right join)",
                    "outer": "All rows from both tables (outer join)",
                    "semi": "First-table rows with a match (semi join)",
                    "anti": "First-table rows without a match (anti join)",
                    "asof": "The closest match in the last key (as-of join)",
                    "cross": "Every combination of rows (cross join)",
                    "append": "Append the second table to the first",
                }
            ),
            "direction": hint(
                labels={
                    "backward": "Same or earlier",
                    "forward": "Same or later",
                    "nearest": "Nearest",
                },
                when=_AS_OF,
                half=True,
            ),
            "tolerance": hint(when=_AS_OF, half=True),
            "ignoreCase": hint(when=_MATCHES),
            "ignoreSpaces": hint(when=_MATCHES),
            "ignoreType": hint(when=_MATCHES),
            "many": hint(when={"how": ["left", "inner", "right", "outer"]}),
            "unmatched": hint(labels={"allow": "Allow", "fail": "Fail"}),
            "lookup": hint(),
            "leftSuffix": hint(when=_ADDS_COLUMNS, half=True),
            "rightSuffix": hint(when=_ADDS_COLUMNS, half=True),
            "keepKeys": hint(when=_ADDS_BY_KEYS),
        },
    )
    matches_ids: ClassVar[bool] = True
    knows_senders: ClassVar[bool] = True

    right: Text = text_field(
        "", title="Second table", description="The node that sends the table to join with."
    )
    how: How = Field(default="left", title="Result")
    keys: list[JoinKey] = Field(default=[JoinKey()], title="Keys")
    many: bool = Field(default=False, title="Allow multiple matches per row")
    lookup: bool = Field(default=False, title="Reuse the second table")
    ignoreCase: bool = Field(default=False, title="Ignore case")  # noqa: N815 - as in flow files
    ignoreSpaces: bool = Field(default=False, title="Ignore spaces")  # noqa: N815 - likewise
    ignoreType: bool = Field(  # noqa: N815 - likewise
        default=False, title="Ignore number format", description="007, 7.0 and 7 are equal."
    )
    direction: Literal["backward", "forward", "nearest"] = Field(default="backward", title="Match")
    tolerance: Text = text_field(
        "", title="Maximum distance", description="A number, or a duration such as 90min or 3 days."
    )
    unmatched: Literal["allow", "fail"] = Field(default="allow", title="Rows without a match")
    left_suffix: Text = Field(
        default="",
        alias="leftSuffix",
        title="First suffix",
        description="For names in both tables.",
    )
    right_suffix: Text = Field(default="_2", alias="rightSuffix", title="Second suffix")
    keep_keys: bool = Field(default=False, alias="keepKeys", title="Keep the keys of both tables")

    @model_validator(mode="after")
    def _check_unmatched(self) -> Self:
        if self.unmatched == "fail" and self.how in ("anti", "cross", "append"):
            raise ValueError(
                f'unmatched="fail" does not apply to how="{self.how}". Set "Rows without a match" '
                'to "Allow", or choose another kind of join.'
            )
        return self

    @model_validator(mode="after")
    def _check_suffixes(self) -> Self:
        if self.left_suffix == self.right_suffix and self.names_columns:
            raise ValueError('The two suffixes are the same. Use others, such as "_x" and "_y".')
        return self

    @property
    def names_columns(self) -> bool:
        """Whether it has its own suffixes, or keeps the keys of both tables."""
        has_suffixes = (self.left_suffix, self.right_suffix) != ("", "_2")
        return (has_suffixes and self.how in _ADDS_COLUMNS["how"]) or (
            self.keep_keys and self.how in _ADDS_BY_KEYS["how"]
        )

    def tables_that_must_match(self) -> tuple[str, ...]:
        """Return the tables, ``first`` or ``second``, whose rows must all have a match."""
        if self.unmatched != "fail":
            return ()
        return {"right": (_SECOND,), "outer": _INPUTS}.get(self.how, (_FIRST,))

    def common_keys(self, first: pd.DataFrame, second: pd.DataFrame) -> list[str]:
        """Return the columns on which tables are joined because no keys were chosen."""
        if self.how in ("append", "cross") or any(key.column for key in self.keys):
            return []
        return common_columns(first, second)

    def allowing_unmatched(self) -> Self:
        """Return the same join for samples, in which a row's match may just have been left out."""
        return self.model_copy(update={"unmatched": "allow"})

    def rows_text(self, rows: int, input_rows: int | None, matches: Matches) -> str:
        is_filter = self.how in ("semi", "anti")  # other joins may also repeat rows
        text = super().rows_text(rows, input_rows if is_filter else None, matches)
        if unmatched := self.highlight(matches):
            text += f", {unmatched}"
            if self.how in ("right", "outer"):
                text += f" ({matches.unmatched_left:,} left, {matches.unmatched_right:,} right)"
        return f"{text}, on {quoted(matches.common_keys)}" if matches.common_keys else text

    def highlight(self, matches: Matches) -> str:
        count = matches.unmatched_left + matches.unmatched_right
        return f"{count:,} without a match" if count and self.how not in ("semi", "anti") else ""

    def keeps_unmatched(self, matches: Matches) -> bool:
        """Return whether the result has rows without a match."""
        keeps_left = self.how in ("left", "outer", "asof")
        return bool(matches.unmatched_right or (keeps_left and matches.unmatched_left))

    def compute_with_gaps(
        self, values: Sequence[Any], gaps: Sequence[Gaps]
    ) -> tuple[StepResult, Gaps]:
        result, earlier_gaps = super().compute_with_gaps(values, gaps)
        if not self.keeps_unmatched(result.matches):
            return result, earlier_gaps
        from vgd_kernel.features.tables.steps.join_gaps import gaps_of_join  # imports pandas

        return result, earlier_gaps | gaps_of_join(self, values, result.frame)

    def reads(self) -> Reads:
        keys = {name for key in self.keys if key.column for name in (key.column, key.other)}
        return Reads(keys or None)

    def step_inputs(self) -> StepInputs:
        return StepInputs(is_second=self.is_second, reuses_second=self.lookup)

    def row_relation(self) -> RowRelation:
        if self.how == "append":
            return AppendedRows()
        keys = PairKeys(
            columns=self._key_names,
            values=partial(comparable_keys, self),
            takes_closest=self.how == "asof",
            hides_partners=self.how == "semi",
        )
        return PairedRows(
            removes_rows=self.how in ("inner", "right", "semi", "anti"),
            keeps_first_rows=self.how in ("left", "asof"),
            keys=None if self.how == "cross" else keys,
        )

    def _key_names(self, tables: Sequence[pd.DataFrame]) -> list[list[str]]:
        if common_keys := self.common_keys(*tables):
            return [common_keys, common_keys]
        keys = [key for key in self.keys if key.column]
        return [[key.column for key in keys], [key.other or key.column for key in keys]]

    def result_names(
        self, inputs: Sequence[pd.DataFrame], result: pd.DataFrame
    ) -> list[dict[str, str]]:
        if self.how == "append":
            return super().result_names(inputs, result)
        first, second = inputs
        merged = [key.other or key.column for key in self.keys if key.column]
        merged = merged or self.common_keys(first, second)
        if self.how == "cross" or self.keep_keys or is_blank(first):
            merged = []
        added = [name for name in second.columns if name not in merged]
        return [
            dict(zip(first.columns, result.columns, strict=False)),
            dict(zip(added, result.columns[len(first.columns) :], strict=False)),
        ]

    def write_with(self, table: Table, others: Sequence[Table]) -> Iterator[str]:
        (second,) = others
        second.is_second = True
        if self.how == "append":
            yield from appended(table, second)
        elif self.how == "cross":
            yield crossed(table, second, self)
        else:
            keys = key_columns(table, second, [(key.column, key.other) for key in self.keys])
            yield from joined(table, second, keys, self)

    def is_second(self, sender: Any, msg: Mapping[str, Any]) -> bool:
        """Return whether a message from a sender is the second table."""
        return bool(self.right) and self.right in (sender, msg.get("topic"))

    def input_tables(self, arrivals: Sequence[Arrival]) -> dict[str, pd.DataFrame]:
        """Return the tables whose columns the form offers."""
        tables = {
            "right" if self.is_second(arrival.node, arrival.msg) else "": to_frame(payload)
            for arrival in reversed(arrivals)
            if (payload := table_payload(arrival.msg)) is not None
        }
        return dict(sorted(tables.items()))  # the first table first

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        tables = self.input_tables(arrivals)
        if len(tables) < 2:
            raise FieldError(_NO_SECOND_TABLE, field="right")
        result = self.allowing_unmatched().compute(tables[""], tables["right"])
        has_keys = self.how in _ADDS_BY_KEYS["how"] and not result.matches.common_keys
        is_matched = has_keys and not self.highlight(result.matches)
        return Preview(
            table=result.frame,
            notes=result.warnings,
            rows_text=result.rows_text + (", all matched" if is_matched else ""),
            decision=_keys_decision(result.matches.common_keys),
        )

    def takes_deferred(self, sender: str) -> bool:
        """Accept a table that is not computed yet, unless it is kept for later messages."""
        return bool(self.right) and not (self.lookup and sender == self.right)

    def file_lines(self, ctx: Context, msg: Message) -> Sequence[Jumps]:
        return [jumps_of(f"{ctx.id}/{is_second}", msg) for is_second in (False, True)]

    def holding_mode(self) -> str:
        return f"{self.right}/{self.lookup}"

    def start(self, ctx: Context) -> Receive:
        """Pair the tables as they come."""
        import_in_background("pandas")
        matcher = Matcher()
        waiting = WaitingTables(ctx, matcher, _INPUTS)
        has_second = bool(matcher.at(_SECOND))
        senders: set[str | None] = set()
        advice = "Check that both inputs send a table."
        expect_inputs(
            ctx, lambda: len(matcher.at(_FIRST) if self.lookup else matcher.tables), advice
        )

        def wait(table: InputTable) -> None:
            hold(ctx, self, table.msg, matcher)
            missing = _FIRST if table.input == _SECOND else _SECOND
            ctx.status("blue", "ring", f"waiting for the {missing} table")

        async def work(msg: Message) -> None:
            nonlocal has_second
            sender = msg.pop(SENDER, None)
            if not self.right:
                raise FieldError(_NO_SECOND_TABLE, field="right")
            warn_of_http_error(ctx, msg)
            is_second = self.is_second(sender, msg)
            note_jumps(f"{ctx.id}/{is_second}", msg, jumps_of(sender, msg))
            table = InputTable(_INPUTS[is_second], {**msg, SENDER: sender}, ctx.time())
            pairs, doubt = self.pair(matcher, table)
            has_second |= is_second
            if not has_second:
                senders.add(sender)
                self._check_wires(ctx, senders)
            if pairs:
                hold(ctx, self, table.msg, matcher)  # it may be reused
            else:
                wait(table)
            with waiting.using([each for pair in pairs for each in pair], table):
                for first, second in pairs:
                    result = msg if first is table else without_sender(first.msg)
                    note_inputs(ctx, result, [received_gaps(ctx, x.msg) for x in (first, second)])
                    await self._join(ctx, result, second.msg, doubt)
                    waiting.release([first])

        for restored in matcher.tables:
            wait(restored)
        return ctx.parallel(work, at_once=1)

    def pair(self, matcher: Matcher, table: InputTable) -> tuple[list[list[InputTable]], str]:
        """Return the pairs that a table completes, and a warning if they may not belong together.

        Raises:
            QueueFullError: Too many tables are waiting; the oldest was dropped.
        """
        if self.lookup:
            if pairs := matcher.match_reusing(table, _SECOND):
                return pairs, ""
        elif pair := matcher.match_all(table, _INPUTS):
            (partner,) = (each for each in pair if each is not table)
            return [pair], _staleness_warning(matcher, partner, table.since_s)
        if len(queue := matcher.at(table.input)) > MAX_WAITING:
            matcher.drop(queue[0].msg)
            raise QueueFullError(
                f"{MAX_WAITING} tables are waiting to be joined, so the oldest was dropped. "
                'Check "Second table", or turn on "Reuse the second table".'
            )
        return [], ""

    async def _join(self, ctx: Context, first: Message, second: Message, doubt: str) -> None:
        tables = table_payload(first), table_payload(second)
        note_jumps(f"{ctx.id}/True", first, self.file_lines(ctx, second)[1])
        add_warnings(first, second.get("warnings"))
        first.update(step_results((second, first)))  # a reused second one may be old
        if doubt:
            ctx.log(doubt, level="warn")
            add_warnings(first, [doubt])
        try:
            ctx.emit(await self.execute(ctx, first, *tables))
        except ExpressionError as error:
            ctx.error(error, first)

    def _check_wires(self, ctx: Context, senders: set[str | None]) -> None:
        """Raise if every wire has delivered a first table, as after inserting a node."""
        wires = {id for id, _ in platform(ctx).senders}
        if len(wires) > 1 and wires <= senders:
            ctx.status("red", "ring", "choose the second table")
            raise FieldError(
                f'Every input has received a table, but none came from "{self.right}". Choose the '
                "second table again.",
                field="right",
            )


def _keys_decision(common_keys: Sequence[str]) -> Decision | None:
    if not common_keys:
        return None
    return Decision(
        {"keys": [JoinKey(column=name).model_dump() for name in common_keys]},
        f"Done saves the keys that were found: {quoted(common_keys)}.",
    )


def _staleness_warning(matcher: Matcher, partner: InputTable, now_s: float) -> str:
    waited_s, newer = now_s - partner.since_s, matcher.at(partner.input)
    if matcher.twins or (waited_s < LONG_WAIT_S and not newer):
        return ""
    seen = (
        "a newer one is waiting"
        if newer
        else f"it has been waiting for {waited_s / 60:,.0f} minutes"
    )
    return (
        f"The {partner.input} table of the join may be out of date: {seen}. "
        'Tables are paired in arrival order. Trigger both from the same node, or turn on "Reuse '
        'the second table".'
    )
