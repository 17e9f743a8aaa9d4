"""``vgd history``: what each node did in a job's run or with a deployment's message."""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.remote import print_rows, server, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.history.rows import comparison_row, items_of_loop, last_run, node_row
from vgd_kernel.features.jobs.cli.progress import add_yes, confirm_retry, watch_run
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values.serialize import to_jsonable, to_line

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

NAME = "history"
HELP = "show what each node did in a past run, compare runs, or retry from the failed node"
PERMISSION = {
    "show": "jobs:read",
    "compare": "jobs:read",
    "retry": "jobs:run",
    "items": "jobs:read",
    "repeat": "jobs:run",
    "messages": "deployments:read",
}

_VERBS = {
    "show": "show each node of a job's run, or the data of one node",
    "compare": "compare two runs of a job node by node",
    "retry": "retry a failed run from the failed node, and wait for it to finish",
    "items": "list the items of a loop in a job's run",
    "repeat": "run chosen items of a loop again, and wait for the run to finish",
    "messages": "list the recorded messages of a deployment, or show one of them",
}
_NODE = ("name", "type", "state", "received", "sent", "rows", "duration_s", "error")

Json = dict[str, Any]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    parsers = {verb: verbs.add_parser(verb, help=t, description=t) for verb, t in _VERBS.items()}
    for verb in ("show", "compare", "retry", "items", "repeat"):
        parsers[verb].add_argument("job", metavar="JOB", help="ID or name")
    parsers["compare"].add_argument("before", metavar="BEFORE", help="ID of the earlier run")
    for verb in ("show", "compare", "retry", "items", "repeat"):
        text = f"run ID (default: the {'last failed' if verb == 'retry' else 'last'} run)"
        parsers[verb].add_argument("run_id", metavar="RUN", nargs="?", default="", help=text)
    parsers["show"].add_argument(
        "--flow", metavar="NUMBER", default="latest",
        help="flow number in a notebook, from 1 (default: the last failed flow, or the last)",
    )  # fmt: skip
    parsers["repeat"].add_argument(
        "--items", metavar="NUMBER", type=int, nargs="+", required=True,
        help="numbers of the items, as `vgd history items` lists them",
    )  # fmt: skip
    for verb in ("items", "repeat"):
        parsers[verb].add_argument(
            "--node", default="", help="ID of the loop, if there are several"
        )
    for verb in ("retry", "repeat"):
        parsers[verb].add_argument(
            "--no-wait", action="store_true", help="do not wait for the run to finish"
        )
        add_yes(parsers[verb])
    parsers["messages"].add_argument("name", metavar="NAME", help="name of the deployment")
    parsers["messages"].add_argument("id", metavar="MESSAGE", nargs="?", help="message ID")
    for verb in ("show", "messages"):
        parsers[verb].add_argument("--node", help="print the input and output of this node")
    take_json(parsers.values())


def run(arguments: argparse.Namespace) -> int:
    """Run a subcommand; return 1 if an awaited retry did not succeed."""
    with server() as client:
        if arguments.verb == "messages":
            return _messages(client, arguments)
        job = client.find_job(arguments.job)["id"]
        states = ("failed",) if arguments.verb == "retry" else ()
        run_id = arguments.run_id or last_run(client.runs(job), *states)
        read = partial(client.run_history, job, run_id)
        if arguments.verb == "show":
            return _show(read, arguments.flow, arguments)
        if arguments.verb == "compare":
            rows = read("latest", "comparison", before=arguments.before)["nodes"]
            columns = ("name", "rows_before", "rows_after", "changes")
            shown = rows if arguments.json else map(comparison_row, rows)
            print_rows(shown, columns, as_json=arguments.json)
            if not arguments.json:
                _print_changed_rows(rows)
            return 0
        if arguments.verb == "items":
            items = items_of_loop(client.run_items(job, run_id), arguments.node)
            rows = [{"#": number, **row} for number, row in items.items()]
            print_rows(rows, tuple(rows[0]), as_json=arguments.json)
            return 0
        warnings = client.retry_warnings(job, run=run_id)
        if not confirm_retry(warnings, arguments):
            return 1
        if arguments.verb == "repeat":
            started = client.repeat_items(job, run_id, arguments.items, node=arguments.node)
        else:
            started = client.retry_run(job, run_id)
        if "note" in started and not arguments.json:
            say(started["note"].removesuffix(" ".join(warnings)).strip(), error=True)
        if not arguments.no_wait:
            started |= watch_run(client, job, started["id"], timeout_s=float("inf"))
        print_rows([started], ("id", "state", "error"), as_json=arguments.json)
        return 0 if arguments.no_wait or started["state"] == "succeeded" else 1


def _print_changed_rows(nodes: list[Json]) -> None:
    for node in nodes:
        if node.get("note"):
            say(f'\n"{node["name"]}": {node["note"]}')
        elif node.get("summary"):
            say(f'\n"{node["name"]}": {node["summary"]}')
            for row in node["rows"]:
                cells = ", ".join(f"{name}: {text}" for name, text in row["cells"].items())
                say(f"{row['sign']} {cells}")


def _messages(client: Client, arguments: argparse.Namespace) -> int:
    read = partial(client.message_history, arguments.name)
    if arguments.id:
        return _show(read, arguments.id, arguments)
    if arguments.node:
        raise FlowError("--node requires a message ID. Run the command without it to list them.")
    entries = read()["entries"]
    if not arguments.json:
        for entry in entries:
            time = datetime.fromtimestamp(entry["started"]).astimezone()
            entry |= {"time": time.strftime("%Y-%m-%d %H:%M:%S"), "node": entry["failed_name"]}
    print_rows(entries, ("id", "time", "state", "node", "error"), as_json=arguments.json)
    return 0


def _show(read: Callable[..., Json], entry: str, arguments: argparse.Namespace) -> int:
    if arguments.node:
        _print_data(read(entry, "messages", node=arguments.node), as_json=arguments.json)
        return 0
    nodes = read(entry)["nodes"]
    if arguments.json:
        print_rows(({"id": id, **node} for id, node in nodes.items()), _NODE, as_json=True)
        return 0
    with_status = (*_NODE[:-1], "status", "error")
    print_rows(map(node_row, nodes.values()), with_status, as_json=False)
    for node in nodes.values():
        for warning in node["warnings"]:
            say(f'Warning from "{node["name"]}": {warning}')
        if rows := next((e["bad_rows"] for e in node["errors"] if "bad_rows" in e), None):
            say(f'\nRows that caused the error of "{node["name"]}":')
            columns = ("#", *rows["columns"])
            cells = zip(rows["numbers"], rows["cells"], strict=True)
            table = (dict(zip(columns, (n, *row), strict=True)) for n, row in cells)
            print_rows(table, columns, as_json=False)
    return 0


def _print_data(data: Json, *, as_json: bool) -> None:
    from vgd_kernel.services import lossless  # it loads pandas for a table

    for side in ("input", "output"):
        for port in data[f"{side}s"]:
            for each in port["messages"]:
                msg = lossless.read(each["msg"])
                if as_json:
                    line = {**each, "side": side, "port": port["port"], "msg": to_jsonable(msg)}
                    say(json.dumps(line, ensure_ascii=False))
                    continue
                place = f"{each['number'] or '?'} of {port['count']}"
                label = "Input" if side == "input" else f"Output {port['port'] + 1}"
                say(f"{label}, message {place}. {each['omitted']}".strip())
                payload = msg.get("payload")
                say(str(payload) if hasattr(payload, "to_string") else to_line(msg))
