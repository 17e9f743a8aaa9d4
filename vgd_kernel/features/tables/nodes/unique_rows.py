"""The unique rows node: a table without its duplicates, or a sample of it."""

from collections.abc import Iterator
from typing import Literal

from pydantic import Field

from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.steps.columns import warn_of_merged_keys
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import ChosenRows, RowRelation
from vgd_kernel.features.tables.steps.step import ColumnNames, TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.model import Label, Phrase
from vgd_kernel.model.form import hint


class UniqueRows(TableStep):
    """Removes or finds duplicate rows, or keeps the first rows, last rows or a random sample.

    Rows are duplicates if they have the same values in the selected **columns** (all columns by
    default). Missing values are considered equal. A random sample is reproducible for the same
    table and **seed**. If the table is smaller than the sample, all rows are returned.

    **Input**: a table in `payload`. **Output**: the message with the remaining rows.
    """

    spec = step_spec(
        "unique rows",
        icon="copy",
        summary=(
            Phrase("one row per {columns}", {"action": ["unique"], "keep": ["first"]}),
            Phrase("last row per {columns}", {"action": ["unique"], "keep": ["last"]}),
            Phrase(
                "rows without duplicates[ in {columns}]", {"action": ["unique"], "keep": ["none"]}
            ),
            Phrase("all columns compared", {"action": ["unique"]}),
            Phrase("rows with the same {columns}", {"action": ["duplicates"]}),
            Phrase("identical rows", {"action": ["duplicates"]}),
            Phrase("random, seed {seed}", {"action": ["sample", "share"], "name": [""]}),
            Phrase("sample {percent} %", {"action": ["share"]}),
            Phrase("{action} {count} rows"),
        ),
        tags=(
            *("distinct", "duplicates", "deduplicate", "dedupe", "sample", "random", "head"),
            *("tail", "limit", "first", "last", "shuffle"),
            "remove duplicates",
            "duplicate row filter",
            "row sampler",
        ),
        labels=(
            Label("unique rows", {"action": ["unique"]}),
            Label("find duplicates", {"action": ["duplicates"]}),
            Label("sample {percent} %", {"action": ["share"]}),
            Label("{action} {count} rows"),
        ),
        form={
            "action": hint(
                labels={
                    "unique": "Unique rows",
                    "duplicates": "Duplicates only",
                    "first": "First rows",
                    "last": "Last rows",
                    "sample": "Random sample (row count)",
                    "share": "Random sample (percentage)",
                }
            ),
            "columns": hint(
                widget="columns", empty="all", when={"action": ["unique", "duplicates"]}
            ),
            "keep": hint(
                labels={"first": "the first", "last": "the last", "none": "none"},
                when={"action": ["unique"]},
            ),
            "count": hint(when={"action": ["first", "last", "sample"]}),
            "percent": hint(when={"action": ["share"]}),
            "seed": hint(when={"action": ["sample", "share"]}),
        },
    )

    action: Literal["unique", "duplicates", "first", "last", "sample", "share"] = Field(
        default="unique", title="Keep"
    )
    columns: ColumnNames = Field(default=[], title="Compare columns")
    keep: Literal["first", "last", "none"] = Field(default="first", title="Duplicate to keep")
    count: int = Field(default=100, ge=0, title="Rows")
    percent: float = Field(default=10, ge=0, le=100, title="Percent")
    seed: int = Field(
        default=0, ge=0, lt=2**32, title="Seed", description="Change it to get a different sample."
    )

    def reads(self) -> Reads:
        return Reads(self.columns or None)

    def result_keys(self) -> list[str]:
        return list(self.columns) if self.action == "unique" else []

    def row_relation(self) -> RowRelation:
        return ChosenRows(removes_rows=True)

    def write(self, table: Table) -> Iterator[str]:
        match self.action:
            case "first" | "last":
                yield f"{table}.{'head' if self.action == 'first' else 'tail'}({self.count})"
            case "sample":
                yield f"{table}.sample(min({self.count}, len({table})), random_state={self.seed})"
            case "share":
                yield f"{table}.sample(frac={self.percent / 100:.12g}, random_state={self.seed})"
            case _:
                names = table.need(self.columns, "columns")
                warn_of_merged_keys(table, names or getattr(table.frame, "columns", ()))
                arguments = [f"subset={literal(names)}"] if names else []
                columns = (
                    () if table.frame is None else (table.frame[x] for x in names or table.frame)
                )
                is_nested = any(map(functions()["has_parts"], columns))
                keys = f"plain_keys({table})" if is_nested else table.name
                if self.action == "duplicates":
                    yield f"{table}[{keys}.duplicated({', '.join([*arguments, 'keep=False'])})]"
                    return
                keep = {"first": [], "last": ['keep="last"'], "none": ["keep=False"]}[self.keep]
                options = ", ".join(arguments + keep)
                if is_nested:
                    yield f"{table}[~{keys}.duplicated({options})]"
                else:
                    yield f"{table}.drop_duplicates({options})"
