"""The words after which generated code names the result of each table node."""

import re
from collections.abc import Callable
from typing import Any

DataName = Callable[[Any, str], str]
"""Takes a node and the name of its input, which may be empty."""

_MAX_KEY_WORDS = 3
_MAX_NAME_LENGTH = 24


def _after_source(template: str) -> DataName:
    return lambda node, source: template.format(source or "table")


def _with_column(source: str, column: str) -> str:
    """Return words for a table with a new column, or only the column if they would be long."""
    words = f"{source or 'table'} with {column}"
    is_long = len(words) > _MAX_NAME_LENGTH
    return column if is_long and column[:1].isalpha() else words


def _file(node: Any, source: str) -> str:
    """Return the file's name without folder, query, placeholders and extensions."""
    path = re.sub(r"(://[^?#]*).*", r"\1", node.path)
    path = re.sub(r"\$?\{[^}]*\}", "", path)
    for part in reversed(re.split(r"[\\/]", path)):  # "sales/*.csv" is named after its folder
        stem = re.sub(r"(\.[A-Za-z]\w*)+$", "", part)
        if words := " ".join(re.findall(r"[^\W_]+", stem)):
            return words if words[0].isalpha() else f"table {words}"
    return "table"


def _groups(node: Any, source: str) -> str:
    columns = {each.column for each in node.summaries if each.function != "count"} - {""}
    subject = columns.pop() if len(columns) == 1 else source or "table"
    # a variable's name would end in the middle of a longer key, as in value_by_online_or_in
    short_keys = [key for key in node.by if len(re.findall(r"[^\W_]+", key)) <= _MAX_KEY_WORDS]
    return f"{subject} by {short_keys[0]}" if short_keys else f"{subject} summary"


def _sorted(node: Any, source: str) -> str:
    columns = [key.column for key in node.by if key.column]
    return f"sorted by {columns[0]}" if columns else f"sorted {source or 'table'}"


def _chart(node: Any, source: str) -> str:
    subject = node.title or node.yColumns.partition(",")[0] or source or "table"
    return f"{subject} chart"


DATA_NAMES: dict[str, DataName] = {
    "read table": _file,
    "read api": lambda node, source: "records",
    "filter rows": _after_source("filtered {}"),
    "add column": lambda node, source: _with_column(source, node.column),
    "group rows": _groups,
    "sort rows": _sorted,
    "window": lambda node, source: _with_column(source, node.to or node.function),
    "select columns": _after_source("{} columns"),
    "unique rows": lambda node, source: f"{node.action} {source or 'table'}",
    "join tables": _after_source("joined {}"),
    "clean table": _after_source("cleaned {}"),
    "dates and texts": lambda node, source: _with_column(source, node.to or node.column),
    "resample": lambda node, source: f"{source or 'table'} by {node.period}",
    "append tables": _after_source("combined {}"),
    "for each": lambda node, source: {"files": "files", "values": "items"}.get(
        node.over, f"{source or 'table'} items"
    ),
    "collect": lambda node, source: "results",
    "check table": _after_source("checked {}"),
    "pipe": _after_source("transformed {}"),
    "pivot table": _after_source("reshaped {}"),
    "dataframe": lambda node, source: source or "table",
    "plot": _chart,
    "report": lambda node, source: f"{node.title or source or 'table'} report",
    "write table": _after_source("saved {}"),
}
