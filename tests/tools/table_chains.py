"""Seeded random tables and chains of table steps, and both executors for them."""

from __future__ import annotations

import datetime
import random
import re
from collections.abc import Callable, Sequence
from decimal import Decimal
from functools import partial
from typing import Any, get_args

import numpy as np
import pandas as pd
import polars as pl

from vgd_kernel.features.tables.nodes import clean_table, dates_and_texts, window
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.check_table import CheckTable
from vgd_kernel.features.tables.nodes.filter_rows import FilterRows
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.nodes.sort_rows import SortRows
from vgd_kernel.features.tables.nodes.unique_rows import UniqueRows
from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.features.tables.steps.step import TableStep
from vgd_kernel.features.tables.steps.summaries import Summary
from vgd_kernel.features.tables.steps.table import kind_of
from vgd_kernel.model.errors import ExpressionError

Link = tuple[TableStep, list[pd.DataFrame]]
"""A step and its further tables."""

run = partial(pl.collect_all, engine="streaming")

WORDS = [
    "apple",
    "Apple",
    "Äpfel",
    "zebra",
    " Bonn ",
    "Bonn",
    "straße",
    "ΟΔΟΣ",
    "İz",
    "a b",
    "",
    None,
]
MOMENTS = ["2024-03-31 00:30", "2024-10-27 01:30", "2023-12-31 23:30", "2021-01-03 00:00", None]


def random_table(rng: random.Random, rows: int = 30) -> pd.DataFrame:
    """Return a table with the values on which engines tend to disagree."""

    def column(values: Sequence[Any], dtype: str) -> pd.Series[Any]:
        values = values if rng.random() < 0.7 else [each for each in values if each is not None]
        return pd.Series(rng.choices(values, k=rows), dtype=dtype)

    common = {
        "n": column(range(-3, 6), "int64"),
        "units": column([0, 1, 2, 7, -5, None], "Int64"),
        "price": column([0.0, -0.0, 0.1, 2.675, 1.005, -2.5, 19.99, 3.0, None], "float64"),
        "word": column(WORDS, "str"),
        "city": column(["Bonn", "Lyon", "Oslo", None], "str"),
        "paid": column([True, False], "bool"),
        "at": column(MOMENTS, "datetime64[us]"),
    }
    rare = {
        "id": column([2**62 + 1, 1234567890123456789, 5], "int64"),
        "small": column([100, 127, -128], "int8"),
        "single": column([0.1, 2.5, None], "float32"),
        "ratio": column([np.inf, -np.inf, 1.5, None], "float64"),
        "code": column(["007", "10", "9", None], "str"),
        "maybe": column([True, False, None], "boolean"),
        "size": column(["S", "m", "XL", None], "category"),
        "local": column(MOMENTS, "datetime64[ns, UTC]").dt.tz_convert("Europe/Berlin"),
        "day": column([datetime.date(2024, 2, 29), datetime.date(1969, 1, 1), None], "object"),
        "money": column([Decimal("1.10"), Decimal("-2.35"), None], "object"),
    }
    return pd.DataFrame(common | {name: rare[name] for name in rng.sample(list(rare), 2)})


_FORMS = {
    "number": """
        (N + N); (N - N); (N * N); (N / N); (N / 10); (N // 2); (N % 3); (N % N); (N ^ 2); (-N);
        abs(N); round(N, 2); round(N); floor(N); sqrt(N); log(N); if(B, N, N); if(B, N, null);
        coalesce(N, N); min(N, N); max(N); sum(N); mean(N); running_sum(N); rank(N); previous(N);
        row_number(); length(T); year(D); weekday(D); hour(D); (D - D); (N * 2 + N - 1); 2; 0.5""",
    "text": """
        lower(T); upper(T); trim(T); left(T, 2); right(T, 3); substring(T, 2, 2); (T + T);
        replace(T, "a", "$1"); concat(T, "-", N); if(B, T, "x"); if(B, "y", "n"); coalesce(T, T)""",
    "boolean": """
        (N > N); (N <= 2); (N = N); (N != 0); (N in (1, 3)); (N in (0.1, null)); (T = "Bonn");
        (T != T); (T < "b"); (T in ("Oslo", "")); (B and B); (B or B); (not B); is_empty(T);
        is_empty(N); contains(T, "ä"); starts_with(T, "A"); matches(T, "^\\w+$"); (D < D);
        (D >= "2024-01-01"); (D = "2024-03-31"); (B = true)""",
    "date": "(D + 1); add_months(D, 1); previous(D); coalesce(D, D); max(D); if(B, D, null)",
}
_KINDS = {"N": "number", "T": "text", "B": "boolean", "D": "date"}


class Chooser:
    """Chooses steps that suit a table."""

    def __init__(self, rng: random.Random, table: pd.DataFrame) -> None:
        self.rng, self.table = rng, table

    def pick(self, *options: Any) -> Any:
        return self.rng.choice(options)

    def column(self, kind: str = "") -> str:
        names = [name for name in self.table if kind_of(self.table[name]) == kind]
        return str(self.pick(*(names or self.table.columns)))

    def columns(self, least: int, most: int) -> list[str]:
        return list(dict.fromkeys(self.column() for _ in range(self.rng.randint(least, most))))

    def expression(self, kind: str, depth: int = 2) -> str:
        if depth == 0 or (depth == 1 and self.rng.random() < 0.6):
            return f"`{self.column(kind)}`"
        form = self.pick(*_FORMS[kind].split(";")).strip()
        return re.sub(r"\b[NTBD]\b", lambda m: self.expression(_KINDS[m[0]], depth - 1), form)

    def add(self) -> Link:
        expression = self.expression(self.pick("number", "number", *_FORMS))
        return AddColumn(
            column=self.pick("x", "y z", "n"), mode="expression", expression=expression
        ), []

    def filter(self) -> Link:
        action = self.pick("keep", "drop")
        if self.rng.random() < 0.7:
            return FilterRows(
                action=action, mode="expression", expression=self.expression("boolean")
            ), []
        test = self.pick("==", "!=", "<", ">=", "not contains", "not empty")
        rule = {
            "column": self.column(),
            "test": test,
            "value": self.pick("2", "Bonn", "2024-03-31"),
        }
        return FilterRows(action=action, rules=[rule]), []

    def sort(self) -> Link:
        by = [
            {"column": x, "order": self.pick("ascending", "descending")} for x in self.columns(1, 2)
        ]
        return SortRows(by=by, ignoreCase=self.pick(True, False), limit=self.pick(0, 0, 9)), []

    def group(self) -> Link:
        summaries = [
            {
                "function": self.pick("sum", "quantile", "correlation", *get_args(Summary)),
                "column": self.column(kind),
                "other": self.column("number"),
                "fraction": 0.9,
            }
            for kind in ("number", "")
        ]
        return GroupRows(by=self.columns(0, 2), summaries=summaries), []

    def select(self) -> Link:
        renames = [{"column": self.column(), "to": "renamed"}]
        action = self.pick("keep", "drop", "front")
        return SelectColumns(action=action, columns=self.columns(2, 5), renames=renames), []

    def unique(self) -> Link:
        action = self.pick("unique", "unique", "duplicates", "first", "last")
        keep = self.pick("first", "last", "none")
        return UniqueRows(action=action, columns=self.columns(0, 2), keep=keep, count=12), []

    def clean(self) -> Link:
        rules = [
            {
                "action": self.pick("fill", *get_args(clean_table.Action)),
                "columns": self.columns(0, 2),
                "value": self.pick("0", "2.5", "Bonn"),
                "to": self.pick("", "7"),
            }
            for _ in range(self.pick(1, 1, 2))
        ]
        return clean_table.CleanTable(rules=rules), []

    def dates(self) -> Link:
        action = self.pick("part", "period", *get_args(dates_and_texts.Action))
        is_date = action in ("read", "part", "period", "write", "zone")
        return dates_and_texts.DatesAndTexts(
            column=self.column("date" if is_date else "text"), action=action,
            part=self.pick(*get_args(dates_and_texts.Part)),
            period=self.pick("hour", "day", "week", "month", "quarter", "year"),
            zone="America/New_York", find="a", pattern="[a-o]+", to=self.pick("", "x"),
        ), []  # fmt: skip

    def join(self) -> Link:
        other = random_table(self.rng, self.pick(3, 12))
        shared = [name for name in other if name in self.table] or ["n"]
        keys = [{"column": self.pick(*shared)} for _ in range(self.pick(1, 1, 2))]
        how = self.pick("left", "left", "inner", "right", "outer", "semi", "anti", "append")
        return JoinTables(how=how, keys=keys, ignoreCase=self.rng.random() < 0.2), [other]

    def window(self) -> Link:
        order = [
            {"column": x, "order": self.pick("ascending", "descending")} for x in self.columns(0, 2)
        ]
        return window.Window(
            function=self.pick(*get_args(window.Function)),
            column=self.column(self.pick("number", "")),
            by=self.columns(0, 2), order=order, size=2, to="x",
        ), []  # fmt: skip

    def check(self) -> Link:
        test = self.pick("not empty", "unique", "in range", "row count")
        return CheckTable(rules=[{"test": test, "columns": self.columns(0, 2), "min": "-5"}]), []

    def link(self) -> Link:
        choose: Callable[[], Link] = self.pick(
            self.add, self.add, self.add, self.filter, self.filter, self.sort, self.group,
            self.group, self.join, self.join, self.window, self.window, self.check,
            self.select, self.unique, self.clean, self.dates,
        )  # fmt: skip
        return choose()


def random_chain(seed: int) -> tuple[pd.DataFrame, list[Link]]:
    """Return a table, and up to four steps that the reference can run on it."""
    rng = random.Random(seed)
    table = current = random_table(rng)
    links: list[Link] = []
    while len(links) <= seed % 4 and current.shape[1]:
        step, others = Chooser(rng, current).link()
        try:
            current = step.apply(current, *others)[0]
        except ExpressionError:
            continue
        links.append((step, others))
    return table, links


def source(table: pd.DataFrame) -> lowering.Query:
    """Return a source in which empty floats are NaN in some rows and null in others."""
    half = len(table) // 2
    frame = pl.from_pandas(table)
    floats = pl.col(pl.Float32, pl.Float64).fill_null(np.nan)
    return lowering.scan(pl.concat([frame[:half], frame[half:].with_columns(floats)]).lazy(), table)


def query_of(
    table: pd.DataFrame,
    links: Sequence[Link],
    scan: Callable[[pd.DataFrame], lowering.Query] = source,
) -> lowering.Query:
    """Return the query for a chain."""
    query = scan(table)
    for step, others in links:
        query = lowering.lower(step, [query, *map(scan, others)])
    return query


def _with_none(table: pd.DataFrame) -> pd.DataFrame:
    """pandas marks an empty cell among Python objects with None or NaN, as it comes."""
    names = [name for name in table if table[name].dtype == object]
    return table.assign(**{name: table[name].where(table[name].notna(), None) for name in names})


def _with_short_fractions(table: pd.DataFrame) -> pd.DataFrame:
    """Give floats that have become text the tolerance of other floats."""
    names = [name for name in table if isinstance(table[name].dtype, pd.StringDtype)]
    pattern = r"^(-?\d+\.\d{13})\d+$"
    return table.assign(**{x: table[x].str.replace(pattern, r"\1", regex=True) for x in names})


def assert_as_reference(
    result: lowering.Collected, table: pd.DataFrame, links: Sequence[Link]
) -> None:
    """Compare values, dtypes, row order, row labels and warnings with those of pandas."""
    warnings = []
    for step, others in links:
        table, own = step.apply(table, *others)
        warnings += [own] if own else []
    frames = (_with_none(_with_short_fractions(each)) for each in (result.frame, table))
    pd.testing.assert_frame_equal(next(frames), next(frames), rtol=1e-13, atol=1e-13)
    exact = [name for name in table if table[name].dtype.kind in "iu"]
    pd.testing.assert_frame_equal(result.frame[exact], table[exact], check_exact=True)
    ours, theirs = (
        str(each).replace('"-0.0"', '"0.0"')  # one key with two spellings
        for each in ([texts for _, texts in result.warnings], warnings)
    )
    assert ours == theirs, f"{ours} instead of {theirs}"
