"""Reports a *write table* node that would write the increments of two runs to one file."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.checks.view import View, make_problem
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import Problem

KEEP_INCREMENTS = (
    "Turn on Append (append=True), or give each run its own file with {date:%Y-%m-%d_%H%M%S} in "
    "the path."
)


def check(view: View) -> Iterator[Problem]:
    if not any(entry.get("since") for entry in view.of_type("read api")):
        return
    senders: dict[str, list[str]] = {}
    for entry in view.running():
        for _, target in wires_of(entry):
            senders.setdefault(target, []).append(entry["id"])
    for entry in view.of_type("write table"):
        node: Any = view.configs.get(entry["id"])
        if node is None or node.append or _may_vary_by_run(node.path):
            continue
        if any(api.since for api in apis_written_by(entry["id"], view.configs, senders)):
            yield make_problem(
                entry,
                "append",
                "A job gets only new records here, so its run fails if an earlier run has written "
                f"the same file {node.path}",
                "",
                KEEP_INCREMENTS,
                code="config",
            )


def apis_written_by(
    writer: str, configs: Mapping[str, Any], senders: Mapping[str, Sequence[str]]
) -> list[Any]:
    """Return the *read api* nodes whose records may reach a *write table* node.

    There are none if the flow merges the records with the file's own rows.
    """
    apis, reached = [], list(senders.get(writer, ()))
    for id in reached:
        node: Any = configs.get(id)
        type = builtin_type(node)
        if type == "read api":
            apis.append(node)
        elif type == "read table":
            if node.path and node.path == configs[writer].path:
                return []
        elif type == "sql" and node.table:
            continue  # it sends no rows
        elif node is None or not node.ignores_message():
            reached += [sender for sender in senders.get(id, ()) if sender not in reached]
    return apis


def _may_vary_by_run(path: str) -> bool:
    """Return whether a path comes from the message, or has a variable or a time of day."""
    return not path or any(part in path for part in ("${", "%H", "%T", "%s"))
