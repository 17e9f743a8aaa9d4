"""The select columns node: selects, drops, reorders and renames columns."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Literal

from pydantic import Field

from vgd_kernel.features.tables.empty_lists import is_blank, named_table
from vgd_kernel.features.tables.pandas_helpers.renaming import changed_names, name_by_rules
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import RowRelation, SameRows
from vgd_kernel.features.tables.steps.step import ColumnNames, StepResult, TableStep, step_spec
from vgd_kernel.features.tables.steps.table import MissingColumnError, Table, literal, quoted
from vgd_kernel.model import Label, Phrase, Rows
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint

if TYPE_CHECKING:
    pass


class _NothingToDropError(RefusalError, MissingColumnError):
    """A column to remove is missing, so it may be passed on under another name."""


class Rename(Item):
    """A new name for a column."""

    column: Text = Field(default="", title="Column")
    to: Text = Field(default="", title="New name")


class NameRule(Item):
    """A change to the names of all columns."""

    rule: Literal[
        "snake_case", "lowercase", "uppercase", "titlecase", "trim", "replace", "prefix", "suffix"
    ] = Field(default="snake_case", title="Rule")
    text: Text = Field(default="", title="Text")
    to: Text = Field(default="", title="Replace with")

    @property
    def arguments(self) -> tuple[str, ...]:
        """The rule and the texts that it uses; empty while it lacks one."""
        if self.rule not in RULES_WITH_TEXT:
            return (self.rule,)
        if not self.text:
            return ()
        return (self.rule, self.text, self.to) if self.rule == "replace" else (self.rule, self.text)


RULES_WITH_TEXT = ("replace", "prefix", "suffix")

_RENAMES = {
    "renames": Rows(Rename, (Phrase("{column} → {to}"),)),
    "renameAll": Rows(
        NameRule, (Phrase("{rule} {text}", {"rule": list(RULES_WITH_TEXT)}), Phrase("{rule}"))
    ),
}
_NEW_NAMES = "[; {renames}][; names: {renameAll}]"


class SelectColumns(TableStep):
    """Selects, drops, reorders and renames the columns of a table.

    The selected **columns** are kept in the order you selected them, moved to the front, or
    removed. If none are selected, all columns are kept. The **new names** are applied afterward.

    The rules under **Rename all** apply in order to each column without a new name.
    *snake_case* turns `Unit Price` and `unitPrice` into `unit_price`. Two equal names are an error.

    **Input**: a table in `payload`. **Output**: the message with the new table. A missing column
    raises an error that suggests similar names. The **optional columns** are removed if the table
    has them. An empty list of rows becomes an empty table with the columns to keep.
    """

    spec = step_spec(
        "select columns",
        icon="table",
        summary=(
            Phrase("remove {columns}" + _NEW_NAMES, {"action": ["drop"]}, _RENAMES),
            Phrase("remove {optional}" + _NEW_NAMES, {"action": ["drop"]}, _RENAMES),
            Phrase("{columns} first" + _NEW_NAMES, {"action": ["front"]}, _RENAMES),
            Phrase("{columns}" + _NEW_NAMES, rows=_RENAMES),
            Phrase("{renames}[; names: {renameAll}]", rows=_RENAMES),
            Phrase("names: {renameAll}", rows=_RENAMES),
        ),
        summary_replaces_label=True,
        needs=("columns", "renames", "renames.column", "renames.to", "renameAll.text"),
        tags=(
            "select",
            "rename",
            "drop",
            "remove",
            "delete",
            "keep",
            "reorder",
            "choose",
            "pick",
            "column renamer",
            "column resorter",
            "rename keys",
            "clean names",
            "snake case",
        ),
        best_for=("column filter",),
        labels=(
            Label("remove {columns.0}", {"action": ["drop"], "columns.length": [1]}),
            Label("rename {renames.0.column}", {"columns.length": [0], "renames.length": [1]}),
        ),
        form={
            "columns": hint(widget="columns", empty="keep all"),
            "action": hint(
                labels={
                    "keep": "are kept",
                    "drop": "are removed",
                    "front": "are moved to the front",
                }
            ),
            "optional": hint(widget="columns", when={"action": ["drop"]}),
            "renames": hint(),
            "renames.column": hint(widget="column", half=True),
            "renames.to": hint(half=True),
            "renameAll.rule": hint(
                labels={
                    "snake_case": "snake_case",
                    "lowercase": "lowercase",
                    "uppercase": "UPPERCASE",
                    "titlecase": "Title Case",
                    "trim": "Trim spaces",
                    "replace": "Replace text",
                    "prefix": "Add a prefix",
                    "suffix": "Add a suffix",
                }
            ),
            "renameAll.text": hint(when={"rule": list(RULES_WITH_TEXT)}, half=True),
            "renameAll.to": hint(when={"rule": ["replace"]}, half=True),
        },
    )

    action: Literal["keep", "drop", "front"] = Field(default="keep", title="Selected columns")
    columns: ColumnNames = Field(default=[], title="Columns")
    optional: ColumnNames = Field(
        default=[], title="Optional columns", description="They are removed if the table has them."
    )
    renames: list[Rename] = Field(default=[], title="New names")
    rename_all: list[NameRule] = Field(default=[], alias="renameAll", title="Rename all")

    @property
    def new_names(self) -> dict[str, str]:
        """The names that it gives to single columns, by their old names."""
        return {row.column: row.to.strip() for row in self.renames if row.column and row.to.strip()}

    @property
    def name_rules(self) -> list[tuple[str, ...]]:
        """The complete rules for the names of the other columns."""
        return [row.arguments for row in self.rename_all if row.arguments]

    def passes_on(self, column: str) -> bool:
        """Return whether a column of the input is in the result."""
        if self.action == "drop":
            return column not in (*self.columns, *self.optional)
        return self.action == "front" or not self.columns or column in self.columns

    def new_name(self, column: str) -> str:
        """Return the name that a column of the input has in the result."""
        return self.new_names.get(column) or name_by_rules(column, self.name_rules)

    def reads(self) -> Reads:
        return Reads(())

    def missing_setting(self) -> tuple[str, str] | None:
        if self.columns or self.optional or self.new_names or self.name_rules:
            return None
        return "columns", "Choose the columns to keep, drop, move or rename."

    def row_relation(self) -> RowRelation:
        return SameRows()

    def write(self, table: Table) -> Iterator[str]:
        """Yield the table with the chosen columns, then with their new names."""
        for at, rename in enumerate(self.renames):
            table.need([rename.column] if rename.column else [], f"renames.{at}.column")
        if self.action == "drop":
            yield from self._dropped(table)
        elif self.columns:
            yield self._chosen(table)
        names = self.new_names
        if table.frame is not None:
            result = list(map(self.new_name, table.frame.columns))
            for at, rename in enumerate(self.renames):
                if rename.column in names and result.count(names[rename.column]) > 1:
                    raise FieldError(
                        f'Two columns would be named "{rename.to}". Choose a different name, or '
                        "remove the other column.",
                        field=f"renames.{at}.to",
                    )
        if self.name_rules:
            yield f"{table}.rename(columns={self._names_by_rules(table)})"
        elif names:
            yield f"{table}.rename(columns={literal(names)})"

    def _names_by_rules(self, table: Table) -> str:
        """Return code that applies the rules, so that an exported script renames new columns."""
        if table.frame is not None:
            try:
                changed_names(table.frame.columns, self.name_rules, self.new_names)
            except ValueError as error:
                raise FieldError(str(error), field="renameAll") from None
        exceptions = f", {literal(self.new_names)}" if self.new_names else ""
        return f"changed_names({table}.columns, {literal(self.name_rules)}{exceptions})"

    def compute(self, *values: Any) -> StepResult:
        """Give an empty list of rows the columns to keep, which it would have on another day."""
        if self.action == "keep" and self.columns and is_blank(values[0]):
            renamed = (rename.column for rename in self.renames if rename.column)
            values = (named_table([*self.columns, *renamed]),)
        return super().compute(*values)

    def _chosen(self, table: Table) -> str:
        names = literal(table.need(self.columns, "columns"))
        rest = f"{table}.columns.drop({names})"
        return f"{table}[{names if self.action == 'keep' else f'{names} + list({rest})'}]"

    def _dropped(self, table: Table) -> Iterator[str]:
        required = [name for name in self.columns if name not in self.optional]
        try:
            table.need(required, "columns")
        except MissingColumnError as error:
            assert table.frame is not None, "only known tables lack columns"
            absent = [name for name in required if name not in table.frame.columns]
            remedy = Remedy(
                f"Remove {quoted(absent)} only if present",
                f"optional={literal([*self.optional, *absent])}",
                {"optional": absent},
            )
            refusal = _NothingToDropError(str(error), remedy, field="columns")
            refusal.column = error.column
            raise refusal from None
        if required:
            yield f"{table}.drop(columns={literal(required)})"
        if self.optional:
            yield f'{table}.drop(columns={literal(self.optional)}, errors="ignore")'
