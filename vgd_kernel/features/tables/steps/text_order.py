"""Generates code that sorts strings in dictionary order; case and accents only break ties.

The order is the same on every machine, so it follows no locale: Ä sorts with A, as in German or
French, not after Z, as in Swedish. On request, labels such as month names follow their dates.
"""

from collections.abc import Mapping, Sequence

from vgd_kernel.features.tables.formulas.calculated_columns import Formula
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import (
    is_free_text,
    warn_of_text_order,
)
from vgd_kernel.features.tables.steps.table import Table, literal, one_or_list
from vgd_kernel.model.form import Form, hint


def sort_key(
    table: Table, name: str, field: str, *, ascends: bool, ignores_case: bool = False
) -> str:
    """Return the code of the values by which a column is sorted.

    Raises:
        FieldError: The column is not there.
    """
    table.need([name], field)
    if table.frame is None or not is_free_text(table, name):
        return table.column(name)
    if functions()["may_have_digits"](column := table.frame[name]):
        warn_of_text_order(table, name, functions()["order_kind"](column))
        if functions()["lacks_day_order"](column):
            table.warn(
                f'Column "{name}" is sorted with the month first, but its dates do not show which '
                'part is the day. Set date_order in "read table", or use "dates and text".'
            )
    rank = _rank_helper(table, [name])
    options = ", ignore_case=True" if ignores_case else ""
    if rank == "text_rank" and not ascends:
        options += ", strays=-1"  # so that words among numbers or dates still come last
    return f"{rank}({table.column(name)}{options})"


def _rank_helper(table: Table, names: Sequence[str]) -> str:
    """Return the name of the helper that ranks the text in some columns.

    ``word_rank`` parses no numbers or dates, so an exported script needs fewer helpers with it.
    """
    columns = [] if table.frame is None else [table.frame[name] for name in names]
    with_digits = filter(functions()["may_have_digits"], columns)
    are_filled = all(column.count() for column in columns)
    are_words = are_filled and not any(map(functions()["may_be_values"], with_digits))
    return "word_rank" if are_words else "text_rank"


def sorted_rows(
    table: Table, keys: Sequence[tuple[str, bool, str]], *, ignores_case: bool = False
) -> str:
    """Return the code of the sorted table, using temporary columns for computed sort keys.

    Args:
        keys: Each column's name, whether it is ascending, and its form field.
        ignores_case: Strings that differ only in case are equal.

    Raises:
        FieldError: A column is missing.
    """
    ascending: dict[str, bool] = {}
    key_columns: dict[str, str] = {}
    for name, ascends, field in keys:
        code = sort_key(table, name, field, ascends=ascends, ignores_case=ignores_case)
        label = name
        if code != table.column(name):
            label = f"{name} (sort key)"
            key_columns[label] = code
        ascending.setdefault(label, ascends)
    code = table.assign(key_columns)
    if ascending:
        arguments = one_or_list(list(ascending))
        if not all(ascending.values()):
            arguments += f", ascending={one_or_list(list(ascending.values()))}"
        if len(ascending) == 1:  # a multicolumn sort is always stable
            arguments += ', kind="stable"'
        code += f".sort_values({arguments})"
    if key_columns:
        code += f".drop(columns={one_or_list(list(key_columns))})"
    return code


def groups_in_order(table: Table, keys: Sequence[str]) -> str:
    """Return code that sorts a grouped table again, with its text keys in dictionary order."""
    if text_keys := [key for key in keys if is_free_text(table, key)]:
        rank = _rank_helper(table, text_keys)
        return f"sort_groups({table}, {literal(list(keys))}, {literal(text_keys)}, rank={rank})"
    return table.name


def label_order_form(when: Mapping[str, Sequence[str]] | None = None) -> Form:
    """Return the hints of the fields that order labels by their dates."""
    dates = "Month names and the like follow their earliest date in this column."
    labels = "The name of a key. It is needed only if several have text."
    return {
        "orderBy": hint("", dates, widget="column", empty="none", when=when, section="Order"),
        "orderLabels": hint("", labels, when=when, section="Order"),
    }


def labels_to_order(table: Table, keys: Mapping[str, Formula], dates: str, name: str) -> list[str]:
    """Return the keys whose labels are to be ordered by the column ``dates``.

    That is the key ``name``. Without one, it is the keys that are calculated from the dates, or
    else the only key with text. The table must still have its input's columns.

    Raises:
        FieldError: That does not identify a key.
    """
    if not dates:
        if name:
            raise FieldError("Choose the column of dates that orders the labels.", field="orderBy")
        return []
    table.need([dates], "orderBy")
    for key in keys.values():
        table.need(key.columns, key.field)
    if name in keys:
        return [name]
    calculated, labels = [], []
    for key_name, key in keys.items():
        if key.column is None and dates in key.columns:
            calculated.append(key_name)
        if not key.column or table.kind(key.column) == "text":
            labels.append(key_name)
    if not name and (calculated or len(labels) == 1 or len(keys) == 1):
        return calculated or labels or [*keys]
    if not keys:
        raise FieldError("There are no labels to order. Choose a key first.", field="orderBy")
    raise FieldError(
        f'Choose which labels follow "{dates}": set "Labels to order" (order_labels) to '
        f"{' or '.join(map(literal, keys))}.",
        field="orderLabels",
    )


def with_ordered_labels(table: Table, labels: Sequence[str], dates: str) -> str:
    """Return the code of a table whose labels are categories in the order of their dates."""
    if not labels:
        return table.name
    ranks = sort_key(table, dates, "orderBy", ascends=True)
    return table.assign({name: f"ordered_labels({table.column(name)}, {ranks})" for name in labels})


def with_plain_labels(table: Table, labels: Sequence[str]) -> str:
    """Return the code of a table whose labels have their own type again."""
    return table.assign({name: f"plain_values({table.column(name)})" for name in labels})
