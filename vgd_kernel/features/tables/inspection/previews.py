"""Handles ``table.preview`` and ``table.files``, which a node's form requests during editing.

The flow's kernel handles them: paths resolve as in a run, and a large table does not block the
server.
"""

import asyncio
import json
import logging
import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine import RunOptions
from vgd_kernel.engine.planning.compile import NodePlan, Plan, compile_flow, flow_policy
from vgd_kernel.features.tables.files.marker_comparisons import marker_comparisons
from vgd_kernel.features.tables.formulas.catalog import terms
from vgd_kernel.features.tables.inspection.cleanups import CLEANING_TYPES, cleanups
from vgd_kernel.features.tables.inspection.column_renames import plan_renames
from vgd_kernel.features.tables.inspection.preview_requests import PreviewRequests
from vgd_kernel.features.tables.inspection.preview_tables import PreviewTables, used_columns
from vgd_kernel.features.tables.inspection.refusals import (
    describe_refusal,
    describe_remedy,
    rows_of_error,
)
from vgd_kernel.features.tables.inspection.submissions import with_last_submissions
from vgd_kernel.features.tables.inspection.summary import frequent_values, summarize
from vgd_kernel.features.tables.inspection.trials import try_steps, with_only
from vgd_kernel.features.tables.inspection.unfinished_formulas import without_unfinished_formulas
from vgd_kernel.features.tables.inspection.upstream import (
    LastMessages,
    UnapprovedAddressError,
    Upstream,
    is_table,
    senders_of,
)
from vgd_kernel.features.tables.preview import (
    Arrival,
    FieldError,
    NeedsRunError,
    Preview,
    Previews,
    Term,
)
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument, strings_in
from vgd_kernel.model.node import FindService, Node
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.confinement.entries import asked_by
from vgd_kernel.services.inspection.questions import Ask
from vgd_kernel.toolkit.runtime.folders import absolute_file, file_locator, folder_of
from vgd_kernel.toolkit.runtime.notebook_variables import Variables
from vgd_kernel.toolkit.runtime.service_lookup import service_finder
from vgd_kernel.toolkit.security.confinement import Sandboxes
from vgd_kernel.toolkit.values.row_numbers import jumps_in
from vgd_kernel.toolkit.values.serialize import to_jsonable

if TYPE_CHECKING:
    from vgd_kernel.features.tables.loops.items import Items
    from vgd_kernel.features.tables.nodes.read_table import ReadTable

logger = logging.getLogger(__name__)

MAX_FILES = 300
MAX_FOLDERS = 200
"""Folders searched for table files, breadth first; a home directory may have a million."""

SUFFIXES = (
    ".csv", ".tsv", ".txt", ".csv.gz", ".xlsx", ".xlsm", ".parquet", ".feather", ".arrow",
    ".json", ".jsonl", ".ndjson", ".sqlite", ".db",
)  # fmt: skip


@dataclass
class _Inputs:
    """A node's input messages, cached while the user edits its form."""

    key: object
    arrivals: list[Arrival]
    is_cut: bool
    needs_run: bool
    items: dict[str, Items]
    readers: Sequence[tuple[ReadTable, Preview]]
    summaries: dict[int, tuple[Any, dict[str, Any]]] = field(default_factory=dict)

    def summary(self, table: Any) -> dict[str, Any]:
        """Return a table's summary, cached for input tables."""
        if not any(table is arrival.msg.get("payload") for arrival in self.arrivals):
            return summarize(table)
        if id(table) not in self.summaries:
            self.summaries[id(table)] = table, summarize(table)
        return self.summaries[id(table)][1]

    def lines_of(self, table: Any) -> Sequence[int]:
        """Return the file lines of an input table's rows, if they are known."""
        senders = (arrival for arrival in self.arrivals if arrival.msg.get("payload") is table)
        return next((arrival.lines for arrival in senders), ())


class TablePreviews:
    def __init__(
        self,
        registry: Callable[[], Registry],
        last: LastMessages,
        environment: Callable[[], Mapping[str, str]],
        with_secrets: Callable[[Iterable[Entry]], list[Entry]],
        services: Callable[[], Mapping[type, Any]] = dict,
    ) -> None:
        """Set up previews for a flow.

        Args:
            registry: Returns the flow's node types.
            last: The messages that its nodes received in runs.
            environment: Returns the environment of the process.
            with_secrets: Adds the saved secrets to entries.
            services: Returns a run's services, which resolve relative paths.
        """
        self._registry = registry
        self._last = last
        self._environment = environment
        self._with_secrets = with_secrets
        self._services = services
        self._inputs: _Inputs | None = None
        self._requests: PreviewRequests | None = None
        self._tables = PreviewTables()

    def questions(self) -> Mapping[str, Ask]:
        return {
            "table.preview": self.preview,
            "table.data": self._tables.answer,
            "table.try": self.try_rows,
            "table.files": self.files,
            "table.rename": self.rename,
            "table.notation": self.notation,
            "table.keys": self.join_keys,
        }

    async def notation(self, column: str, kind: Any, **origin: Any) -> dict[str, Any]:
        """Return how a column's text is read as a ``kind``; see `decide` and `_with_table`."""

        def answer(table: Any, upstream: Upstream) -> dict[str, Any]:
            from vgd_kernel.features.tables.inspection.readings import decide  # loads pandas

            return {"notation": decide(table, column, kind, upstream.readings)}

        return await self._with_table(answer, **origin)

    async def join_keys(self, second: str, columns: Sequence[str], **origin: Any) -> dict[str, Any]:
        """Return the ``keys`` that join some columns with a second node's table."""

        def answer(table: Any, upstream: Upstream) -> dict[str, Any]:
            from vgd_kernel.features.tables.inspection.join_keys import propose_keys  # likewise

            other = upstream.table_of(_node_of(upstream.plan, origin["flow"], second))
            return {"keys": propose_keys(table, other, columns)}

        return await self._with_table(answer, **origin)

    async def _with_table(
        self,
        answer: Callable[[Any, Upstream], dict[str, Any]],
        flow: Sequence[Mapping[str, Any]],
        node: str,
        port: int = 0,
        addresses: Sequence[str] = (),
    ) -> dict[str, Any]:
        """Answer in a thread from the table that a node sends."""
        service = service_finder(self._services())

        def work() -> dict[str, Any]:
            plan = self._plan(flow, next(each for each in flow if each["id"] == node))
            upstream = self._upstream(plan, addresses, service)
            return answer(upstream.table_of(_node_of(plan, flow, node), port), upstream)

        return await asyncio.to_thread(folder_of(service).wrap(work))

    async def rename(
        self, flow: Sequence[Mapping[str, Any]], before: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Return the edits of later steps if a step has renamed columns; see `plan_renames`.

        Args:
            before: The step's entry before its edit.
        """
        service = service_finder(self._services())

        def input_columns(entry: Mapping[str, Any]) -> dict[str, list[str]]:
            tables = self._answer(flow, entry, "", (), service).get("inputs", {})
            return {key: [each["name"] for each in tables[key]["columns"]] for key in tables}

        plan = folder_of(service).wrap(plan_renames)
        return await asyncio.to_thread(plan, flow, before, self._registry(), input_columns)

    async def files(self) -> list[str]:
        """Return the paths of the files in and below the flow's folder that may hold tables."""
        folder = absolute_file(self._services().__getitem__, "")
        return await asyncio.to_thread(lambda: list(islice(_table_files(folder), MAX_FILES)))

    async def preview(
        self,
        flow: Sequence[Mapping[str, Any]],
        entry: Mapping[str, Any],
        visit: str = "",
        addresses: Sequence[str] = (),
    ) -> dict[str, Any]:
        """Return a node's output for its current input; ``model/tables.ts`` has the keys.

        Args:
            entry: The node, with the form's unsaved values.
            visit: Identifies the editing session; upstream results are cached within it.
            addresses: URLs that may be read.
        """
        service = service_finder(self._services())
        answer = folder_of(service).wrap(self._answer)
        return await asyncio.to_thread(answer, flow, entry, visit, addresses, service)

    async def try_rows(
        self,
        flow: Sequence[Mapping[str, Any]],
        entry: Mapping[str, Any],
        addresses: Sequence[str] = (),
    ) -> dict[str, Any]:
        """Run a step on its first rows. Return their ``result``, and an ``estimate`` for all."""
        services, registry = self._services(), self._registry()
        folder = folder_of(services.__getitem__)
        plan, node = await asyncio.to_thread(self._compile, flow, entry)
        upstream = self._upstream(plan, addresses, services.__getitem__)
        steps = await asyncio.to_thread(upstream.trial_steps, node)
        arrivals = await asyncio.to_thread(folder.wrap(upstream.arrivals), steps[0].id)
        if not arrivals:
            raise FlowError("This node has no input yet. Run the steps before it.")
        environment = asked_by(flow).visible(self._environment())
        options = RunOptions(services=services, environment=environment)
        instance_prefix = node.id.removesuffix(entry["id"])  # empty outside a subflow
        ids = [step.id.removeprefix(instance_prefix) for step in steps]
        document = with_only(plan.document, ids, registry)
        rows, estimate = await try_steps(document, steps, arrivals[0].msg, registry, options)
        if upstream.is_cut:
            estimate += " This covers only the previewed rows; the whole table is larger."
        table = _as_table(rows)
        if table is None:
            return {"result": None, "estimate": estimate}
        ref = self._tables.add("result", table, is_cut=True)
        return {"result": {**summarize(table), "ref": ref}, "estimate": estimate}

    def _upstream(
        self, plan: Plan, addresses: Sequence[str], service: FindService, visit: str = ""
    ) -> Upstream:
        if self._requests is None or not visit or self._requests.visit != visit:
            self._requests = PreviewRequests(service, visit)
        return Upstream(
            plan, flow_policy(plan), self._last, addresses, locate=file_locator(service),
            variables=lambda: service(Variables), sandboxes=lambda: service(Sandboxes),
            send=self._requests.send,
        )  # fmt: skip

    def _answer(
        self,
        flow: Sequence[Mapping[str, Any]],
        entry: Mapping[str, Any],
        visit: str,
        addresses: Sequence[str],
        service: FindService,
    ) -> dict[str, Any]:
        others = [each for each in flow if each["id"] != entry["id"]]
        cls = self._registry().get(entry["type"])
        draft, unfinished = without_unfinished_formulas(entry, cls.spec.form if cls else {})
        plan, node = self._compile(flow, draft)
        upstream = self._upstream(plan, addresses, service, visit)
        answer: dict[str, Any] = {"terms": _terms(node.config)}
        try:
            comparisons = marker_comparisons([node.config]) if node.config else ()
            key = visit, entry["id"], others, upstream.last.count, comparisons
            inputs = self._inputs
            if inputs is None or not visit or inputs.key != key or inputs.needs_run:
                arrivals = upstream.form_arrivals(node)
                inputs = self._inputs = _Inputs(
                    key, arrivals, upstream.is_cut, upstream.needs_run, upstream.items,
                    upstream.readings,
                )  # fmt: skip
            upstream.needs_run, upstream.items = inputs.needs_run, inputs.items
            if (items := inputs.items.get(node.loop)) and answer["terms"]:
                answer["terms"] += _value_terms(items)
            tables = _inputs_by_name(node, inputs)
            answer["inputs"] = summaries = _input_summaries(node, inputs, tables)
            first = next(iter(tables.values()), None)
            if first is not None:
                # An invalid form that has had no result shows its input.
                lines = inputs.lines_of(first)
                ref = self._tables.add("input", first, is_cut=inputs.is_cut, jumps=jumps_in(lines))
                next(iter(summaries.values()))["ref"] = ref
                answer["readings"] = _readings(node.config, first)
            if unfinished:
                return answer | {"problem": unfinished[0]}
            try:
                preview = upstream.preview(node, inputs.arrivals)
            except NeedsRunError as error:
                preview = Preview(notes=[str(error)])
            if items := inputs.items.get(node.loop):
                preview = replace(preview, notes=[_first_item_note(items), *preview.notes])
            answer["usedColumns"] = used_columns(node.config, first, preview.table)
            return answer | _preview_response(preview, inputs, node, self._tables)
        except UnapprovedAddressError as error:
            return answer | {"needs": "consent", "address": error.address}
        except FlowError as error:
            problem: dict[str, Any] = {"text": str(error)}
            if isinstance(error, FieldError):
                problem |= {"field": error.field, "span": error.span}
            if isinstance(error, RefusalError):
                problem["refusal"] = describe_refusal(error)
                rows, jumps = rows_of_error(error)
                if rows is not None:
                    is_cut = upstream.is_cut or len(rows.table) < rows.count
                    ref = self._tables.add("refused", rows.table, is_cut=is_cut, jumps=jumps)
                    problem["ref"] = ref
            if upstream.needs_run:
                return answer | {"needs": "run"}
            is_alone = next(senders_of(plan.nodes, node.id), None) is None
            has_file = any(hint.get("widget") == "file" for hint in _form_of(node).values())
            is_source = node.config is not None and node.config.is_source()
            needs_wire = is_alone and not (has_file or is_source)
            return answer | ({"needs": "wire"} if needs_wire else {"problem": problem})
        except Exception as error:  # boundary: a draft can raise anything
            logger.debug("the preview of %s failed", node.id, exc_info=True)
            return answer | {"problem": {"text": f"{type(error).__name__}: {error}"}}

    def _compile(
        self, flow: Sequence[Mapping[str, Any]], entry: Mapping[str, Any]
    ) -> tuple[Plan, NodePlan]:
        """Return the flow's plan with the draft entry, and that node."""
        plan = self._plan(flow, entry)
        node = _node_of(plan, flow, entry["id"])
        if node is None or not isinstance(node.config, Previews):
            findings = plan.findings.get(_running_id(flow, entry["id"]), ())
            reason = "; ".join(map(str, findings)) or "the node cannot run"
            raise FlowError(f"Cannot preview this node: {reason}")
        plan = with_last_submissions(plan, node.id, self._last.submissions)
        return plan, plan.nodes[node.id]

    def _plan(self, flow: Sequence[Mapping[str, Any]], entry: Mapping[str, Any]) -> Plan:
        """Compile the flow with the draft entry; both are enabled. An unused subflow is a tab."""
        entries = [{**entry, "d": False} if each["id"] == entry["id"] else each for each in flow]
        if _running_id(flow, entry["id"]) == entry["id"]:
            tab = {"type": "tab", "disabled": False}
            entries = [
                {**each, **tab} if each["id"] == entry.get("z") else each for each in entries
            ]
        environment = asked_by(entries).visible(self._environment())
        document = FlowDocument(self._with_secrets(FlowDocument(entries).entries()))
        return compile_flow(document, self._registry(), environment)


def _running_id(flow: Sequence[Mapping[str, Any]], id: str) -> str:
    """Return a node's ID in a plan; in a subflow, that of the first instance's node."""
    parent = next((each.get("z") for each in flow if each["id"] == id), None)
    instances = (each["id"] for each in flow if each["type"] == f"subflow:{parent}")
    return "-".join([*islice(instances, 1), id])


def _node_of(plan: Plan, flow: Sequence[Mapping[str, Any]], id: str) -> NodePlan | None:
    id = _running_id(flow, id)
    nested = (node for node in plan.nodes.values() if node.id.endswith(f"-{id}"))
    return plan.nodes.get(id) or next(nested, None)


def _readings(step: Node | None, table: Any) -> list[dict[str, Any]]:
    from vgd_kernel.features.tables.inspection.readings import offered_readings  # loads pandas

    return list(map(describe_remedy, offered_readings(step, table)))


def _form_of(node: NodePlan) -> Mapping[str, Mapping[str, Any]]:
    return {} if node.config is None else node.config.spec.form


def _inputs_by_name(node: NodePlan, inputs: _Inputs) -> dict[str, Any]:
    """Return the tables whose columns the fields offer."""
    config: Any = node.config
    if hasattr(config, "input_tables"):
        return dict(config.input_tables(inputs.arrivals))
    payloads = (_as_table(arrival.msg.get("payload")) for arrival in inputs.arrivals)
    first = next((table for table in payloads if table is not None), None)
    return {} if first is None else {"": first}


def _input_summaries(node: NodePlan, inputs: _Inputs, tables: Mapping[str, Any]) -> dict[str, Any]:
    chosen = set(strings_in(node.entry))
    return {
        name: {
            **inputs.summary(table),
            "values": frequent_values(table, chosen),
            "notations": _notations(table, chosen, inputs),
        }
        for name, table in tables.items()
    }


def _notations(table: Any, chosen: set[str], inputs: _Inputs) -> dict[str, str]:
    """Return how the files write the chosen columns of dates and numbers, where they agree."""
    from vgd_kernel.features.tables.inspection.readings import file_notations  # loads pandas

    notations = {}
    for column in inputs.summary(table)["columns"]:
        name, kind = column["name"], column["type"]
        if name in chosen and kind in ("date", "number"):
            of_files = file_notations(name, kind, inputs.readers)
            if len(of_files) == 1:
                notations[name] = of_files.pop()
    return notations


def _as_table(payload: Any) -> Any:
    """Return a table, a list of rows or one row as a DataFrame; otherwise None."""
    if is_table(payload):
        return payload
    rows = payload if isinstance(payload, list) else [payload]
    if not rows or not all(isinstance(row, dict) for row in rows) or _is_figure(payload):
        return None
    import pandas as pd

    return pd.DataFrame(rows)


def _is_figure(payload: Any) -> bool:
    return isinstance(payload, Mapping) and {"data", "layout"} <= payload.keys()


def _preview_response(
    preview: Preview, inputs: _Inputs, node: NodePlan, tables: PreviewTables
) -> dict[str, Any]:
    result, table = None, preview.table
    if preview.table is not None:
        values = frequent_values(preview.table, set(strings_in(node.entry)))
        result = {**inputs.summary(preview.table), "values": values}
    figures: list[Any] = [] if preview.figure is None else [preview.figure]
    if result is None and not figures:
        # The node collects its inputs, as a report does.
        payloads = [arrival.msg.get("payload") for arrival in inputs.arrivals]
        figures = [payload for payload in payloads if _is_figure(payload)]
        table = next(filter(is_table, payloads), None)
        result = None if table is None else inputs.summary(table)
    is_cut, suggestions = inputs.is_cut or preview.is_cut, []
    if preview.table is not None and node.builtin_type in CLEANING_TYPES:
        suggestions = list(cleanups(preview.table, is_cut=is_cut))
    if result is not None and table is not None:
        lines = preview.lines if len(preview.lines) else inputs.lines_of(table)
        ref = tables.add("result", table, is_cut=is_cut, jumps=jumps_in(lines))
        result = {**result, "ref": ref}
    return {
        "result": result,
        "sendsTable": preview.table is not None and bool(node.wires),
        "suggestions": suggestions,
        "figures": to_jsonable(figures),
        "guesses": dict(preview.guesses),
        "offers": {name: list(choices) for name, choices in preview.offers.items()},
        "notes": list(preview.notes),
        "isCut": is_cut,
        "rowsText": preview.rows_text,
        "decision": asdict(preview.decision) if preview.decision else None,
    }


def _table_files(root: Path) -> Iterator[str]:
    folders = [Path()]
    for folder in islice(folders, MAX_FOLDERS):
        try:
            with os.scandir(root / folder) as listing:
                items = sorted(islice(listing, 5000), key=lambda item: item.name.lower())
        except OSError:
            continue  # unreadable folder
        for item in items:
            name = item.name.lower()
            if name.startswith((".", "__")) or name == "node_modules":
                continue
            if item.is_dir(follow_symlinks=False):
                folders.append(folder / item.name)
            elif name.endswith(SUFFIXES) and not name.endswith((".flow.json", ".canvas.json")):
                yield (folder / item.name).as_posix()


def _first_item_note(items: Items) -> str:
    names = ", ".join(f"${{{name}}}" for name in items.names)
    return f"Previewing item 1 of {len(items.labels):,}: {items.labels[0]}. Its values are {names}."


def _value_terms(items: Items) -> list[dict[str, Any]]:
    """Return the completions for the values of a loop's items."""
    calls = (f"env({json.dumps(name, ensure_ascii=False)})" for name in items.names)
    return [asdict(Term(call, help="A value of the loop's item.")) for call in calls]


def _terms(node: Node | None) -> list[dict[str, Any]]:
    """Return the completions of a form that has a formula field, also in the rows of a list."""
    fields = node.spec.form.values() if node else ()
    has_formula = any(hints.get("widget") == "expression" for hints in fields)
    return [asdict(term) for term in terms()] if has_formula else []
