"""Generates the pandas code that reads a file like *read table*, for ``flow.to_python()``."""

import re
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.files.file_node import name_to_read
from vgd_kernel.features.tables.formats import script_reading, script_totals
from vgd_kernel.features.tables.formats.cells import text_of
from vgd_kernel.features.tables.formats.column_readers import NARROW, TRIM
from vgd_kernel.features.tables.formats.options import Options, Reading, TableError, listed
from vgd_kernel.features.tables.formats.reader import Part, joined, read_parts
from vgd_kernel.features.tables.formats.script_paths import path_code
from vgd_kernel.features.tables.formats.script_reading import (
    TEXT_MARKERS,
    has_only_values,
    may_be_footer,
    row_shape,
    row_text,
)
from vgd_kernel.features.tables.formats.sources import without_secrets
from vgd_kernel.features.tables.pandas_helpers import arrow_columns, notation, strings, times
from vgd_kernel.features.tables.steps.helper_source import definitions
from vgd_kernel.features.tables.steps.table import PandasCode, is_code_name, literal

_LINE_LENGTH = 88
_KINDS = {
    "i": ("integer", "floating"), "f": ("integer", "floating"), "b": ("boolean",),
    "M": ("datetime", "date"), "m": ("timedelta",),
}  # fmt: skip
"""The acceptable results of ``infer_dtype`` for a column, by its dtype's kind."""

_LAYOUT = ("skiprows", "skipfooter", "header", "names")


def pandas_code(template: str, options: Options, result: str) -> PandasCode:
    """Return code that reads files like the present ones as the node does, and raises for others.

    Raises:
        FieldError: They cannot be read, or no plain code reads them the same way.
    """
    location = name_to_read(template, lambda name: None, time.time(), str)
    is_dated = location != template
    if without_secrets(location) != location or "key" in options.storage or options.headers:
        raise TableError("its URL requires a secret, which is never exported to code.")
    parts = read_parts(location, options)
    frame = joined(parts, options).frame
    imports: dict[str, None] = {}
    is_local = "://" not in location
    is_many = is_local and not Path(location).expanduser().is_file()
    pattern = str(Path(template).expanduser()) if is_local else template
    if any(source.constants for source, _ in parts):
        raise TableError(
            'plain pandas cannot read all its sheets or partitions. Use to_python("flow").'
        )
    if is_dated and not is_local and [source.origin for source, _ in parts] != [location]:
        raise TableError('plain pandas cannot list the files of each day. Use to_python("flow").')
    if len(parts) == 1 and not options.file_column and not is_many:
        path = path_code(pattern) if is_dated else literal(parts[0][0].origin)
        lines = _lines(parts[0], path, result, options, imports)
    else:
        paths = literal([source.origin for source, _ in parts])
        if is_many:
            imports["from glob import glob"] = None
            if Path(location).expanduser().is_dir():
                pattern = str(Path(pattern, f"*{Path(parts[0][0].origin).suffix}"))
            paths = _listing(pattern, is_dated=is_dated)
        elif is_dated:
            paths = f"[{path_code(pattern)}]"
        lines = _loop(parts, paths, result, options, imports)
    code = PandasCode(
        lines,
        frame,
        [
            *imports,
            *definitions(
                lines, arrow_columns, notation, strings, times, script_reading, script_totals
            ),
        ],
    )
    if is_local:
        _verify(code, result, frame)
    return code


def _listing(pattern: str, *, is_dated: bool) -> str:
    code = path_code(pattern) if is_dated else literal(pattern)
    recursive = ", recursive=True" if "**" in pattern else ""
    return f"in_order(glob({code}{recursive}))"


def _loop(
    parts: list[Part], paths: str, result: str, options: Options, imports: dict[str, None]
) -> list[str]:
    body, *others = (_lines(part, "path", "part", options, imports) for part in parts)
    if any(other[0] != body[0] for other in others):
        raise TableError("its files use different formats, so a single call cannot read them.")
    if options.file_column:
        imports["from pathlib import Path"] = None
        body.append(f"part[{literal(options.file_column)}] = Path(path).name")
    loop = [f"    {line}" for each in body for line in each.split("\n")]
    lines = ["parts = []", f"for path in {paths}:", *loop, "    parts.append(part)"]
    return [*lines, f"{result} = append_rows(*parts)"]


def _verify(code: PandasCode, result: str, frame: pd.DataFrame) -> None:
    """Raise unless the code gives the node's table for the present files."""
    names: dict[str, Any] = {"pd": pd}
    try:
        exec("\n".join((*code.imports, *code.lines)), names)  # noqa: S102 - data enters by `literal`
    except (ValueError, TypeError, LookupError, OverflowError, OSError) as error:
        raise TableError(f"plain pandas cannot read it as this node does: {error}") from None
    if not frame.equals(names[result]):
        columns = [x for x in frame.columns if not frame[x].equals(names[result].get(x))]
        text = f"plain pandas reads other values from {listed(columns) or 'it'}."
        raise TableError(f'{text} Use to_python("flow").')


def _lines(
    part: Part, path: str, name: str, options: Options, imports: dict[str, None]
) -> list[str]:
    source, reading = part
    format, arguments = reading.guesses["format"], dict(reading.arguments)
    is_mixed = any(rule.is_mixed for rule in reading.rules.values())
    is_fetched = str(source.path) != source.origin and Path(source.origin) != source.path
    if (
        reading.irregularity
        or is_mixed
        or not source.origin
        or (is_fetched and format in ("json", "jsonl", "sqlite"))
    ):
        reason = reading.irregularity or "it has mixed cell types or is compressed"
        raise TableError(f"pandas cannot read {source.name} with a single call: {reason}.")
    if "key" not in options.storage and source.origin.startswith("s3"):
        arguments["storage_options"] = dict(options.storage)
    if format in ("parquet", "feather"):
        return _arrow_lines(format, path, name, arguments, reading, imports)
    if format in ("csv", "excel"):
        lines = _grid_lines(path, name, arguments, reading, options)
    else:
        lines = _record_lines(format, path, name, arguments, imports)
        names = literal(sorted(reading.frame.columns))
        lines.append(f'require(sorted({name}) == {names}, "The columns have changed")')
    if not (is_fetched or options.encoding or arguments.get("encoding", "utf").startswith("utf")):
        lines.insert(1, f"require_not_utf8({path})")
    for column in reading.frame.columns:
        cell = f"{name}[{literal(column)}]"
        if (code := _conversion(cell, column, reading, options)) != cell:
            lines.append(f"{cell} = {code}")
        if options.types.get(column) == "float":
            lines.append(f'{cell} = {cell}.astype("float64")')
    for column, summary in reading.outline.totals.items():
        if reading.frame[column].dtype.kind in "if":
            cell = f"total_row[{list(reading.rules).index(column)}]"
            total = _conversion(
                cell, column, reading, replace(options, decimal=_decimal(column, reading, options))
            )
            lines.append(f"require_total({name}[{literal(column)}].{summary}(), {total})")
    return lines


def _arrow_lines(
    format: str,
    path: str,
    name: str,
    arguments: dict[str, Any],
    reading: Reading,
    imports: dict[str, None],
) -> list[str]:
    reset = ".reset_index()" if arguments.pop("has_index", False) else ""
    imports[f"from pyarrow import {format}"] = None
    lines = [f"{name} = from_arrow({format}.read_table({path})){reset}"]
    if arguments or "://" in path:
        imports["import fsspec"] = None
        storage = literal(arguments.get("storage_options", {}))
        lines = [
            f"with fsspec.open({path}, **{storage}) as file:\n"
            f"    {name} = from_arrow({format}.read_table(file)){reset}"
        ]
    kinds = literal("".join(dtype.kind for dtype in reading.frame.dtypes))
    actual = f'"".join(dtype.kind for dtype in {name}.dtypes)'
    return [*lines, f'require({actual} == {kinds}, "The column types have changed")']


def _grid_lines(
    path: str, name: str, arguments: dict[str, Any], reading: Reading, options: Options
) -> list[str]:
    """Return the code that reads the cells of a text or a sheet as they are."""
    format, outline = reading.guesses["format"], reading.outline
    arguments = {key: value for key, value in arguments.items() if key not in _LAYOUT}
    arguments |= {"skiprows": outline.start} if outline.start and not reading.area else {}
    arguments |= {"header": None, "keep_default_na": False, "na_values": ["", *options.na_values]}
    if format == "csv":
        arguments |= {"dtype": "str", "names": range(outline.width)}
    else:
        arguments |= {"dtype": "object", "engine": "calamine"}
    lines = [_call(f"{name} = pd.read_{format}", path, arguments)]
    if area := reading.area:
        reference = literal(area.reference)
        if area.name:  # a table grows with its rows
            reference = f"named_range({path}, {literal(area.sheet)}, {literal(area.name)})"
        above = outline.start - area.rows.start
        lines.append(f"{name} = cells_in({name}, {reference}){f'.iloc[{above}:]' if above else ''}")
    layout: dict[str, Any] = {
        "header": [row_text(map(text_of, row)) for row in outline.header],
        "names": [column if column in reading.frame else "" for column in reading.rules],
    }
    if outline.footer:
        layout["footer"] = [row_shape(map(text_of, row)) for row in outline.footer]
    if options.footer_rows is not None or (area and area.names):
        layout["last"] = "any"
    elif len(reading.frame) and may_be_footer(
        last := outline.last_subtotal or reading.frame.iloc[-1].tolist()
    ):
        layout["last"] = row_shape(last)
    if outline.totals:
        lines.append(f'total_row = {name}.dropna(how="all").iloc[[-{len(outline.footer)}]]')
    lines.append(_call(f"{name} = table_body", name, layout))
    if options.footer_rows != 0:
        footer = {"is_footer_set": True} if options.footer_rows else {}
        lines.append(_call(f"{name} = without_totals", name, footer))
    return lines


def _record_lines(
    format: str, path: str, name: str, arguments: dict[str, Any], imports: dict[str, None]
) -> list[str]:
    if format == "sqlite":
        imports |= dict.fromkeys(("import sqlite3", "from contextlib import closing"))
        return [
            f"with closing(sqlite3.connect({path})) as database:\n"
            f"    cursor = database.execute({literal(arguments['query'])})\n"
            f"    {name} = pd.DataFrame(\n"
            "        cursor.fetchall(), columns=[c[0] for c in cursor.description], dtype=object\n"
            "    )"
        ]
    imports |= dict.fromkeys(("import json", "from pathlib import Path"))
    text = f"Path({path}).read_text({literal(arguments['encoding'])})"
    keys = "".join(f"[{literal(key)}]" for key in arguments.get("keys", ()))
    rows = f'[json.loads(line) for line in {text}.split("\\n") if line.strip()]'
    rows = rows if format == "jsonl" else f"json.loads({text}){keys}"
    return [f"{name} = pd.DataFrame([flat_row(row) for row in {rows}], dtype=object)"]


def _decimal(name: str, reading: Reading, options: Options) -> str:
    usual = "," if reading.guesses.get("separator") == ";" else "."
    return options.decimal or reading.rules[name].decimal or reading.guesses.get("decimal", usual)


def _conversion(code: str, name: str, reading: Reading, options: Options) -> str:
    """Return the code that makes the values of a column of cells."""
    rule, column = reading.rules[name], reading.frame[name]
    if rule.doubt:
        raise TableError(f'column "{name}" can be read in two ways. Choose one.', field=rule.doubt)
    is_sqlite = reading.guesses["format"] == "sqlite"
    is_typed = options.types.get(name) or (is_sqlite and "decimal" in str(column.dtype))
    if is_typed and isinstance(column.dtype, pd.ArrowDtype):
        raise TableError(f'plain pandas has no type for column "{name}". Use to_python("flow").')
    if is_sqlite and rule.kind == "native" and column.dtype.kind == "b":
        code += ".map({None: None, 0: False, 1: True}.__getitem__).astype(object)"
    if not options.is_strict and rule.kind not in ("text", "native"):
        is_set = rule.kind in ("number", "date") and options.types.get(name)
        code = f"without_misfits({code}{', are_words_empty=True' if is_set else ''})"
    if rule.kind == "native" or (rule.has_own_values and rule.kind != "text"):
        kinds = _KINDS.get(column.dtype.kind)
        return f"as_values({code}, {', '.join(map(literal, kinds))})" if kinds else code
    if NARROW in rule.steps:
        code += '.str.normalize("NFKC")'
    return _parsing(code, name, reading, options)


def _parsing(code: str, name: str, reading: Reading, options: Options) -> str:
    """Return the call of the `script_reading` function that parses a column of strings."""
    rule, column = reading.rules[name], reading.frame[name]
    arguments: dict[str, Any] = {"is_set": bool(options.types.get(name))}
    if rule.kind == "text":
        arguments["is_set"] |= has_only_values(column) or bool(column.isin(TEXT_MARKERS).any())
        arguments["missing"] = rule.blanks
        is_exact = options.keeps_types or reading.guesses["format"] not in ("csv", "excel")
        arguments["is_exact"] = is_exact and not rule.has_own_values
    elif rule.kind == "number":
        code = f"plain_codes({code})" if is_code_name(name) and not arguments["is_set"] else code
        arguments |= _number_arguments(name, reading, options)
    elif rule.kind == "date":
        for step in (step for step in rule.steps if step not in (TRIM, NARROW)):
            code += f".str.replace({', '.join(map(literal, step))}, regex=True)"
        arguments |= {"formats": rule.formats, "zone": str(column.dt.tz or "")}
        if rule.order and not (options.date_order or rule.is_settled):
            rival = re.sub(r"^(%[dm])([-/])(%[dm])", r"\3\2\1", rule.formats[0])
            arguments["rival"] = rival if rival != rule.formats[0] else ""
    elif rule.kind == "boolean":
        words = {"true": True, "false": False, **rule.words}
        arguments = {"words": words}
    keywords = "".join(f", {key}={literal(value)}" for key, value in arguments.items() if value)
    return f"as_{rule.kind}s({code}{keywords})"


def _number_arguments(name: str, reading: Reading, options: Options) -> dict[str, Any]:
    """Return the notation for `as_numbers`; ``sure`` has the separators that are unambiguous."""
    rule = reading.rules[name]
    decimal = _decimal(name, reading, options)
    sure = "." if decimal == "." and reading.guesses.get("separator") != ";" else ""
    if options.decimal or (rule.is_settled and (rule.thousands or not sure)):
        sure = ".,"
    return {"decimal": decimal, "sure": sure, "unit": rule.unit}


def _call(start: str, path: str, arguments: dict[str, Any]) -> str:
    parts = [path]
    for key, value in arguments.items():
        parts.append(f"{key}={value if isinstance(value, range) else literal(value)}")
    line = f"{start}({', '.join(parts)})"
    if len(line) <= _LINE_LENGTH:
        return line
    return "\n".join((f"{start}(", *(f"    {part}," for part in parts), ")"))
