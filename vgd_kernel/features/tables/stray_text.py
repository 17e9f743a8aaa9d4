"""Detects and converts numeric columns that a few invalid cells have turned into text."""

import asyncio
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.columns import numbers
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.step import add_warnings
from vgd_kernel.features.tables.steps.table import Table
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


async def with_numbers(ctx: Context, msg: Message, frame: Any, names: Sequence[str]) -> Any:
    """Return a copy with some columns as numbers, and warn about nonnumeric cells."""
    table = Table("table", frame)
    columns, silent = {}, []
    for name in names:
        count = len(table.warnings)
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
