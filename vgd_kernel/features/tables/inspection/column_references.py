"""Rewrites the columns that one table step reads, and says which of them reach its output.

The fields that read columns are those that the step's form declares with a column widget.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from vgd_kernel.features.tables.columns import col, formula_of
from vgd_kernel.features.tables.form_rows import is_shown
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.nodes.add_column import AddColumn
from vgd_kernel.features.tables.nodes.dates_and_texts import DatesAndTexts
from vgd_kernel.features.tables.nodes.group_rows import GroupRows
from vgd_kernel.features.tables.nodes.pivot_table import PivotTable
from vgd_kernel.features.tables.nodes.plot import Plot
from vgd_kernel.features.tables.nodes.resample import Resample
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.nodes.window import Window
from vgd_kernel.features.tables.steps.frames import names
from vgd_kernel.features.tables.steps.key_fields import KeyFormula
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.model import Node
from vgd_kernel.model.errors import FlowError

Renames = Mapping[str, str]
"""The new name of each column, by its old name."""

_TARGETS: dict[type[Node], str] = {AddColumn: "column", Window: "to", DatesAndTexts: "to"}
"""The fields that name the column that a step adds or overwrites."""


def renames_between(before: Node, after: Node, input_columns: Iterable[str] = ()) -> dict[str, str]:
    """Return the output columns to which an edit of a step has given other names."""
    old_names, new_names = _given_names(before), _given_names(after)
    if isinstance(before, SelectColumns) and isinstance(after, SelectColumns):
        columns = [*old_names, *new_names, *filter(after.passes_on, input_columns)]
        pairs = [(before.new_name(each), after.new_name(each)) for each in columns]
    else:
        pairs = [(name, new_names[key]) for key, name in old_names.items() if key in new_names]
    return {old: new for old, new in pairs if old != new}


def _given_names(node: Node) -> dict[str, str]:
    """Return the names that a step gives to columns, by what each column contains."""
    if isinstance(node, SelectColumns):
        return node.new_names
    if isinstance(node, GroupRows | Resample):
        rows = _key_formulas(node) + [row for row in node.summaries if row.is_filled]
        return {row.model_dump_json(exclude={"name"}): row.result_name for row in rows}
    if isinstance(node, PivotTable) and node.action == "pivot":
        return {row.expression: row.result_name for row in _key_formulas(node)}
    if isinstance(node, AddColumn) and (node.left or node.expression):
        # a further column is known by its formula, since rows can be moved and removed
        further = {row.expression: row.column.strip() for row in node.more if row.column.strip()}
        return further | {"": node.column.strip() or "result"}
    if isinstance(node, Window) and (node.column or node.formula):
        return {"": node._name(Table("table", None))}
    if isinstance(node, DatesAndTexts) and node.action == "parts":
        # with another number of parts, the positions do not tell which name has changed
        count = len(node.part_names)
        return {f"{at} of {count}": name for at, name in enumerate(node.part_names)}
    if isinstance(node, DatesAndTexts) and node.to.strip():
        return {"": node.to.strip()}
    return {}


def _key_formulas(node: GroupRows | Resample | PivotTable) -> list[KeyFormula]:
    return [row for row in node.key_formulas if row.expression.strip()]


def renamed_fields(node: Node, renames: Renames) -> dict[str, Any]:
    """Return the fields of a step that change when its input has these new names.

    Raises:
        FlowError: A formula is invalid, or a field cannot hold a new name.
    """
    fields = node.to_raw()
    changed = _renamed_row(fields, node.spec.form, "", renames)
    target = _TARGETS.get(type(node))
    if target is not None and fields[target] in renames:  # it still overwrites that column
        changed[target] = renames[fields[target]]
    if isinstance(node, AddColumn) and node.more:
        changed["more"] = [
            {**row, "column": renames.get(row["column"], row["column"])} for row in changed["more"]
        ]
    return {key: value for key, value in changed.items() if value != fields[key]}


def _renamed_row(
    row: Mapping[str, Any], form: Mapping[str, Mapping[str, Any]], prefix: str, renames: Renames
) -> dict[str, Any]:
    result = dict(row)
    for key, value in row.items():
        hints = form.get(prefix + key, {})
        widget = hints.get("widget")
        if not value or not is_shown(hints, row):
            continue
        if widget == "column":
            result[key] = renames.get(value, value)
        elif widget == "columns":
            result[key] = _renamed_list(value, renames)
        elif widget == "expression":
            result[key] = renamed_formula(value, renames)
        elif isinstance(value, list) and isinstance(value[0], dict):
            result[key] = [_renamed_row(each, form, f"{key}.", renames) for each in value]
    return result


def _renamed_list(value: str | list[str], renames: Renames) -> str | list[str]:
    if isinstance(value, list):
        return [renames.get(name, name) for name in value]
    columns = [renames.get(name, name) for name in names(value)]
    if any("," in name for name in columns):
        raise FlowError("A list of columns cannot contain a name with a comma.")
    return value if columns == names(value) else ", ".join(columns)


def renamed_formula(text: str, renames: Renames) -> str:
    """Return a formula with other column names, and all else as it was written.

    >>> renamed_formula('a > 1 and b = "a"', {"a": "unit price"})
    '`unit price` > 1 and b = "a"'
    """
    if not text.strip():
        return text
    places = {each.span: each.value for each in parse(text).find("column") if each.span}
    for (start, end), name in sorted(places.items(), reverse=True):
        if name in renames:
            text = text[:start] + formula_of(col(renames[name])) + text[end:]
    return text


def output_renames(before: Node, after: Node, renames: Renames) -> dict[str, str]:
    """Return the new names in a step's output, given the step before and after its rewrite."""
    columns = set(renames)
    if isinstance(before, SelectColumns):
        columns = set(filter(before.passes_on, columns)) - before.new_names.keys()
    elif isinstance(before, GroupRows):
        if before.by or _given_names(before):  # otherwise it passes the table on
            columns &= set(before.by)
    elif isinstance(before, Resample):
        columns &= {*before.by, before.column}
    elif isinstance(before, PivotTable):
        if before.action == "unpivot" and before.columns and not before.rows:
            columns -= set(before.columns)
        else:
            columns &= set(before.rows)
    elif isinstance(before, Plot):
        columns = set()
    result = {old: new for old, new in renames.items() if old in columns}
    if isinstance(before, SelectColumns):
        ruled = ((before.new_name(old), before.new_name(new)) for old, new in result.items())
        return {old: new for old, new in ruled if old != new}
    # default names such as price_sum follow their column
    pairs = zip(_given_names(before).values(), _given_names(after).values(), strict=False)
    return result | {old: new for old, new in pairs if old != new}
