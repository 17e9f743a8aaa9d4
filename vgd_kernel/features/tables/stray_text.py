"""Detects and converts numeric columns that a few invalid cells have turned into text."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from typing import Any

from vgd_kernel.features.tables.nodes._columns import numbers
from vgd_kernel.features.tables.nodes._helpers import functions
from vgd_kernel.features.tables.nodes._interpreter import evaluate
from vgd_kernel.features.tables.nodes._step import add_warnings
from vgd_kernel.features.tables.nodes._table import Table
from vgd_kernel.model import Context, Message


def numeric_text_columns(value: Any) -> list[str]:
    """Return the text columns of a DataFrame that mostly hold numbers; none for other values."""
    if not hasattr(value, "itertuples") or not value.columns.is_unique:
        return []
    return [
        name
        for name, column in value.items()
        if isinstance(name, str) and functions()["is_mostly_numbers"](column)
    ]


async def with_numbers(ctx: Context, msg: Message, frame: Any, names: Iterable[str]) -> Any:
    """Return a copy with some columns as numbers, and warn about nonnumeric cells."""
    table = Table("table", frame)
    code = table.assign({name: await asyncio.to_thread(numbers, table, name, "") for name in names})
    for warning in table.warnings:
        ctx.log(warning, level="warn")
    add_warnings(msg, table.warnings)
    return await asyncio.to_thread(evaluate, code, {table.name: frame})
