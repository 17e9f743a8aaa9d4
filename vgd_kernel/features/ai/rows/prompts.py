"""Makes the prompt for each row of a table, from a column or a template."""

from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.features.ai.nodes._turns import as_text
from vgd_kernel.features.ai.rows.columns import (
    Table,
    check_input_column,
    column_error,
    column_names,
    records_of,
)
from vgd_kernel.features.ai.rows.model import RowPrompt, RowSettings
from vgd_kernel.features.tables.preview import ROW_PROMPT
from vgd_kernel.model import UNDEFINED, Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.js.mustache import LookUp, compile_template, tokenize


def context_values(ctx: Context) -> LookUp:
    """Return the function that resolves ``{{flow.NAME}}`` and ``{{global.NAME}}``."""

    def look_up(name: str) -> Any:
        scope, _, path = name.partition(".")
        if path and scope in ("flow", "global"):
            return ctx.context("flow" if scope == "flow" else "global").get(path)
        return UNDEFINED

    return look_up


def required_names(template: str) -> Iterator[str]:
    """Yield the placeholders of a template that are outside all sections."""
    depth = 0
    for kind, name in tokenize(template):
        if kind in ("#", "^"):
            depth += 1
        elif kind == "/":
            depth -= 1
        elif kind != "text" and not depth:
            yield name


class RowPrompts:
    """The prompts of a node for the rows of one message."""

    def __init__(
        self, node: RowSettings, msg: Mapping[str, Any], table: Table, look_up: LookUp
    ) -> None:
        """Check the node's input against the table, and read the context values that it names.

        Raises:
            FlowError: The input is missing or ambiguous, or names no column.
        """
        templates = msg.get(ROW_PROMPT, {})
        has_own_input = bool(node.column or node.prompt.strip())
        if templates and has_own_input:
            raise FlowError(
                "A prompt node already makes the input for each row. Remove that node, or this "
                "node's column or prompt."
            )
        if not templates and not has_own_input:
            raise FlowError("Choose an input column, or write a prompt with columns in it.")
        self._msg, self._table, self._column = msg, table, node.column
        self._template = templates.get("template", node.prompt)
        self._system = templates.get("system", "")
        tokens = [*tokenize(self._template), *tokenize(self._system)]
        names = {name for kind, name in tokens if kind != "text"}
        self._context = {name: look_up(name) for name in names}
        self._columns = column_names(table)
        self._used = self._used_columns(names)

    def _used_columns(self, placeholders: set[str]) -> list[str]:
        if not self._columns and not len(self._table):  # an empty list has no columns to check
            return []
        if self._column:
            check_input_column(self._table, self._column)
            return [self._column]
        names = placeholders | {name.partition(".")[0] for name in placeholders}
        if "payload" in names:
            return self._columns
        if used := [name for name in self._columns if name in names]:
            return used
        raise column_error(
            "The prompt names no column. Write one in double braces: {{NAME}}.", self._table
        )

    def __iter__(self) -> Iterator[RowPrompt | None]:
        """Yield each row's prompt, or None if all its input cells are empty. Any thread may."""
        row: dict[str, Any] = {}

        def look_up(name: str) -> Any:
            return row.get(name, self._context[name])  # a column's name may contain a dot

        question = compile_template(self._template, look_up, write=self._write)
        system = compile_template(self._system, look_up, write=self._write)
        instructions = as_text(self._msg.get("system"))
        for row in records_of(self._table, self._used):
            if not any(_cell_text(value).strip() for value in row.values()):
                yield None
            elif self._column:
                yield RowPrompt(_cell_text(row[self._column]), instructions)
            else:
                values = {**self._msg, "payload": row, **row}
                yield RowPrompt(question(values), system(values) or instructions)

    def _write(self, name: str, value: Any) -> str:
        if value is UNDEFINED and name.partition(".")[0] not in self._used:
            raise column_error(f'The prompt uses "{name}", which is not a column.', self._table)
        return _cell_text(value)


def _cell_text(value: Any) -> str:
    """Return a cell as text. JSON would put a date in quotes, and move a time to UTC."""
    if hasattr(value, "isoformat"):
        return str(value).removesuffix(" 00:00:00")
    return as_text(value)
