"""``vgd table``: the tables of this machine's flows, their rows, and their conflict log."""

from __future__ import annotations

import argparse
import json
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.cli.remote import print_rows, take_json
from vgd_kernel.cli.terminal import say, visible
from vgd_kernel.model.errors import FlowError
from vgd_kernel.settings import read_settings, tables_file

if TYPE_CHECKING:
    from vgd_kernel.features.edge.table_model import Record, Schema
    from vgd_kernel.features.edge.tables.table_file import TableFile

NAME = "table"
HELP = "show this machine's replicated tables and their conflicts"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    listing = verbs.add_parser("list", help="list the tables with their keys and columns")
    rows = verbs.add_parser("rows", help="print a table's rows, sorted by key")
    rows.add_argument("table", metavar="TABLE")
    rows.add_argument("--limit", type=int, default=1000, metavar="N", help="default: 1000")
    conflicts = verbs.add_parser(
        "conflicts", help="list values lost to conflicting offline writes, newest first"
    )
    conflicts.add_argument("table", nargs="?", default="", metavar="TABLE", help="default: all")
    take_json((listing, rows, conflicts))


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.edge.tables.table_file import TableFile

    with closing(TableFile(tables_file(read_settings(Path.cwd())))) as tables:
        schemas, name = tables.schemas(), getattr(arguments, "table", "").lower()
        if name not in schemas and (name or arguments.verb == "rows"):
            raise FlowError(
                f"Table {name!r} was not found in {tables.path}. Available tables: "
                f"{', '.join(schemas) or 'none yet'}. A table node creates its table when the "
                "flow starts."
            )
        if arguments.verb == "list":
            summaries = [_summary(tables, schema) for schema in schemas.values()]
            print_rows(summaries, ("table", "rows", "key", "columns"), as_json=arguments.json)
        elif arguments.verb == "rows":
            query = f'SELECT * FROM "{name}" LIMIT ?'  # noqa: S608 - the name of a checked schema
            rows = tables.execute(schemas[name], query, [arguments.limit])
            print_rows(rows, tuple(schemas[name].columns), as_json=arguments.json)
        else:
            _print_conflicts(tables.conflicts(name) if schemas else [], as_json=arguments.json)
    return 0


def _summary(tables: TableFile, schema: Schema) -> Record:
    (counted,) = tables.execute(schema, f'SELECT count(*) AS "#" FROM "{schema.name}"', ())  # noqa: S608 - as above
    columns = ", ".join(f"{column}: {kind}" for column, kind in schema.columns.items())
    key = ", ".join(schema.key)
    return {"table": schema.name, "rows": counted["#"], "key": key, "columns": columns}


def _print_conflicts(conflicts: list[Record], *, as_json: bool) -> None:
    for conflict in conflicts:
        print(json.dumps(conflict, ensure_ascii=False) if as_json else visible(conflict["text"]))
    if not conflicts and not as_json:
        say("No conflicts.")
