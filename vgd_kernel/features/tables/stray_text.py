"""Converts the numeric text columns that SQL or a model needs, or refuses their cells."""

import asyncio
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Any

from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.columns import numbers
from vgd_kernel.features.tables.steps.file_rows import input_jumps, numbered_by
from vgd_kernel.features.tables.steps.gap_notes import MERGED, received_gaps
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.step import add_warnings
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.features.tables.steps.unreadable import refusal, require_values
from vgd_kernel.model import Context, Message


def numeric_text_columns(value: Any) -> list[str]:
    """Return the text columns of a DataFrame that mostly hold numbers; none for other values."""
    if not hasattr(value, "itertuples") or not value.columns.is_unique:
        return []
    return [
        name
        for name, column in value.items()
        if isinstance(name, str) and functions()["may_have_digits"](column)
        if functions()["is_mostly_numbers"](column)
    ]


def require_readable(frame: Any, *, calculated: Collection[str], compared: Collection[str]) -> None:
    """Check the text columns that SQL uses, which a database would take for 0 or order as text.

    Args:
        calculated: The lowercase names that are in arithmetic, or compared with a number.
        compared: Those in ``<``, ``>``, BETWEEN, min and max.

    Raises:
        RefusalError: A cell cannot be read.
    """
    table, helpers = Table("table", frame), functions()
    for name in frame.columns if frame.columns.is_unique else ():
        is_used = isinstance(name, str) and (name.lower() in calculated or name.lower() in compared)
        if not is_used or table.kind(name) != "text":
            continue
        kind = helpers["intended_kind"](column := frame[name])
        if kind == "text" and name.lower() in calculated:
            # Another table may have a column of this name, so one without a number is left alone.
            has_number = helpers["parse_numbers"](column.drop_duplicates().astype(object)).count()
            kind = "number" if has_number else kind
        require_values(table, name, "", kind)
        is_year_first = kind == "date" and helpers["matching_share"](column, r"\d{4}.*") >= 0.5
        if kind == "date" and not is_year_first:
            raise refusal(table, name, "", "notation", column.notna().to_numpy())


async def require_unmerged(
    ctx: Context, msg: Message, summed: Callable[[], Collection[str]]
) -> None:
    """Refuse sums of the payload's merged numbers; ``summed`` returns their lowercase names."""
    if gaps := {key: x for key, x in received_gaps(ctx, msg).items() if key[0] == MERGED}:
        from vgd_kernel.features.tables.steps.join_gaps import check_column_sums  # imports pandas

        frame, lowercase = msg["payload"], await asyncio.to_thread(summed)
        names = [name for name in frame.columns if str(name).lower() in lowercase]
        await asyncio.to_thread(check_column_sums, frame, gaps, names)


async def with_numbers(ctx: Context, msg: Message, frame: Any, names: Sequence[str]) -> Any:
    """Return a copy with some columns as numbers, or raise `RefusalError`."""
    table = Table("table", frame)
    columns, silent = {}, []
    for name in names:
        count = len(table.warnings)
        with numbered_by(input_jumps(ctx, msg)):
            columns[name] = await asyncio.to_thread(numbers, table, name, "")
        if len(table.warnings) == count:
            silent.append(name)
    converted = await asyncio.to_thread(evaluate, table.assign(columns), {table.name: frame})
    readings = await asyncio.to_thread(list[str], _readings(frame, converted, silent))
    warnings = [*table.warnings, *readings]
    for warning in warnings:
        ctx.log(warning, level="warn")
    add_warnings(msg, warnings)
    return converted


def _readings(frame: Any, converted: Any, names: Iterable[str]) -> Iterator[str]:
    """Yield an example for each column whose text needed interpreting, as ``12%`` does."""
    for name in names:
        texts, values = frame[name].astype("string"), converted[name]
        is_plain = texts.str.fullmatch(r"\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?\s*")
        is_read = (~is_plain.fillna(True) & values.notna()).to_numpy(bool)
        if is_read.any():
            text, value = texts[is_read].iloc[0], values[is_read].iloc[0]
            yield (
                f'Column "{name}" is text that was read as numbers, such as "{text}" as {value}. '
                'To choose how, convert it with "clean table".'
            )
