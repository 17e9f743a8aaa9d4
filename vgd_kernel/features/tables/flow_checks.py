"""Reports settings that do nothing, joins that lack a table, and increments that collide."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import PurePath
from typing import Any

from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.checks.reachability import senders_of
from vgd_kernel.model.checks.view import View, make_problem
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.field_modes import layout_of, other_modes
from vgd_kernel.model.fields import has_environment

KEEP_INCREMENTS = (
    'Turn on Append (append=True), update Parquet by key (keys=["id"]), or give each run its own '
    "file with {date:%Y-%m-%d_%H%M%S} in the path."
)


def check(view: View) -> Iterator[Problem]:
    yield from _incomplete_steps(view)
    yield from _joins_without_second_table(view)
    yield from _pipes_with_unwired_tables(view)
    yield from _settings_of_other_formats(view)
    yield from _colliding_increments(view)
    yield from _deletions_without_source(view)
    yield from _invalid_loops(view)


def _invalid_loops(view: View) -> Iterator[Problem]:
    if not any(view.of_type("for each")) and not any(view.of_type("collect")):
        return
    from vgd_kernel.features.tables.loops.refusals import refusals  # only for loops

    flow = expand(view.document)
    for id, cause, remedy in refusals(flow, view.configs):
        entry = flow.nodes[id]
        while entry["id"] not in view.document:  # it is in a subflow
            entry = flow.nodes[entry["z"]]
        yield make_problem(entry, "wires", cause, "", remedy, code="config", severity="error")


def _incomplete_steps(view: View) -> Iterator[Problem]:
    """Warn of steps whose settings have no effect. A step without any is only a placeholder."""
    for entry in view.running():
        node = view.configs.get(entry["id"])
        if node is None or not declares(type(node), "missing_setting"):
            continue
        if not (missing := node.missing_setting()):
            continue
        layout = layout_of(type(node))
        if any(layout.is_written(key, entry.get(key)) for key in layout.defaults):
            field, advice = missing
            fails = hasattr(node, "unfinished") and node.unfinished()
            effect = "fails" if fails else "passes its table on unchanged"
            cause = f"This step is incomplete, so it {effect}"
            yield make_problem(entry, field, cause, "", advice, code="config")


def _joins_without_second_table(view: View) -> Iterator[Problem]:
    """Warn of wired joins that cannot tell which table is the second."""
    joins = [entry for entry in view.of_type("join tables") if entry["id"] in view.configs]
    senders = senders_of(view) if joins else {}
    for entry in joins:
        node: Any = view.configs[entry["id"]]
        if not senders.get(entry["id"]):
            continue  # it is only a placeholder
        if not node.right:
            cause = "This join has no second table, so it fails when a table arrives"
        elif _never_arrives(node.right, entry["id"], view, senders):
            cause = (
                f'The second table is to come from "{node.right}", which is not wired to this join'
            )
        else:
            continue
        advice = (
            'Wire both tables to the join, and set "right" (Second table) to the ID of the node '
            "that sends the second one."
        )
        yield make_problem(entry, "right", cause, "", advice, code="missing-table")


def _pipes_with_unwired_tables(view: View) -> Iterator[Problem]:
    """Warn of further tables that a pipe would wait for in vain."""
    for entry in view.of_type("pipe"):
        node: Any = view.configs.get(entry["id"])
        for sender in node.further_senders() if node else ():
            if sender not in senders_of(view).get(entry["id"], ()):
                cause = (
                    f'A further table is to come from "{sender}", which is not wired to this pipe'
                )
                advice = 'Connect that node, or remove it from "Further tables".'
                yield make_problem(entry, "tables", cause, "", advice, code="missing-table")


def _never_arrives(right: str, join: str, view: View, senders: Mapping[str, Sequence[str]]) -> bool:
    """Return whether a join's second table is neither one of its senders nor a possible topic."""
    if right in senders[join] or has_environment(right):
        return False
    upstream = reachable([join], lambda id: senders.get(id, ()))
    # Files and table steps set no topic. Other nodes may, or may pass on another's message.
    nodes = [view.configs.get(id) for id in upstream]
    return all(_is_step_or_file(node) for node in nodes)


def _is_step_or_file(node: Any) -> bool:
    from vgd_kernel.features.tables.steps.step import TableStep  # only for tables

    type = builtin_type(node)
    return type == "read table" or (bool(type) and isinstance(node, TableStep))


def _settings_of_other_formats(view: View) -> Iterator[Problem]:
    """Warn of a writer's settings that the format of its file's extension ignores."""
    for entry in view.of_type("write table"):
        from vgd_kernel.features.tables.formats.options import SUFFIXES  # only for tables

        node: Any = view.configs.get(entry["id"])
        if node is None or node.format:
            continue
        layout, suffix = layout_of(node.__class__), PurePath(node.path).suffix.lower()
        for field in other_modes(layout, {**entry, "format": SUFFIXES.get(suffix, "")}):
            if layout.is_written(field, entry.get(field)):
                cause = f"This field has no effect in a {suffix} file"
                advice = "Clear the field, or change the file's extension."
                yield make_problem(entry, field, cause, "", advice, code="config")


def _colliding_increments(view: View) -> Iterator[Problem]:
    if not any(entry.get("since") for entry in (*view.of_type("read api"), *view.of_type("sql"))):
        return
    senders = senders_of(view)
    for entry in view.of_type("write table"):
        node: Any = view.configs.get(entry["id"])
        if node is None or node.keeps_rows or _may_vary_by_run(node.path):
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


def _deletions_without_source(view: View) -> Iterator[Problem]:
    """Refuse to look for deleted rows unless one step can say which keys there are."""
    for entry in (*view.of_type("write table"), *view.of_type("sql")):
        node: Any = view.configs.get(entry["id"])
        if node is None or node.if_deleted == "keep":
            continue
        count = len(increments_of(entry["id"], view.configs, senders_of(view)))
        if count != 1:
            yield make_problem(
                entry,
                "if_deleted" if entry["type"] == "sql" else "ifDeleted",
                "Deleted rows are found by the keys of one sql or read api step with a watermark "
                f"column, but {count or 'no'} such steps lead here",
                "",
                'Set one on the step that reads (since="updated_at"), and give each source its '
                "own table. Without a watermark, replace the whole table instead.",
                code="config",
                severity="error",
            )


def increments_of(
    writer: str, configs: Mapping[str, Any], senders: Mapping[str, Sequence[str]]
) -> list[str]:
    """Return the IDs of the steps with a watermark column whose rows reach a writer."""
    sources = unmerged_apis(writer, configs, senders, reads_target=lambda node: False)
    incremental = [source for source in sources if source.since]
    return [id for id, node in configs.items() if any(node is each for each in incremental)]


def apis_written_by(
    writer: str, configs: Mapping[str, Any], senders: Mapping[str, Sequence[str]]
) -> list[Any]:
    """Return the *read api* and incremental *sql* nodes that feed a *write table* node.

    There are none if the flow merges the records with the file's own rows.
    """
    path = configs[writer].path

    def reads_file(node: Any) -> bool:
        return bool(path) and builtin_type(node) == "read table" and node.path == path

    return unmerged_apis(writer, configs, senders, reads_target=reads_file)


def unmerged_apis(
    writer: str,
    configs: Mapping[str, Any],
    senders: Mapping[str, Sequence[str]],
    *,
    reads_target: Callable[[Any], bool],
) -> list[Any]:
    """Return the *read api* and incremental *sql* nodes that feed a writer.

    There are none if its stored rows reach it too.

    Args:
        reads_target: Returns whether a node reads the file or table that the writer replaces.
    """

    def inputs(id: str) -> Sequence[str]:
        return senders.get(id, ()) if id == writer or _passes_rows(configs.get(id)) else ()

    def row_sources(id: str) -> Sequence[str]:
        node: Any = configs.get(id)
        if builtin_type(node) == "join tables" and node.how in ("anti", "semi"):
            return [sender for sender in inputs(id) if sender != node.right]  # it only filters
        return inputs(id)

    if any(reads_target(configs.get(id)) for id in reachable([writer], row_sources)):
        return []
    upstream = map(configs.get, reachable([writer], inputs))
    return [node for node in upstream if _is_api_or_increment(node)]


def _is_api_or_increment(node: Any) -> bool:
    type = builtin_type(node)
    return type == "read api" or (type == "sql" and bool(node.since))


def _passes_rows(node: Any) -> bool:
    """Return whether a node's result may depend on the rows that it receives."""
    type = builtin_type(node)
    if type in ("read api", "read table") or (type == "sql" and node.table):
        return False
    return node is None or not node.ignores_message()


def _may_vary_by_run(path: str) -> bool:
    """Return whether a path comes from the message, or has a variable or a time of day."""
    return not path or any(part in path for part in ("${", "%H", "%T", "%s"))
