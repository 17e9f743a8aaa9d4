"""Exports a flow of table nodes as an equivalent pandas script that does not need VGD.

Each node generates its own lines (`WritesPandas`). They depend on the column types, so the export
reads the tables and runs the steps, but writes no files.

A node also brings the source of the helpers that its lines call, and `script_layout` arranges them.
A helper is never left out because of today's column types, since tomorrow's file may have others. A
branch for an aggregate that the script does not name is replaced by a guard that raises an error.
"""

import builtins
import keyword
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from graphlib import CycleError, TopologicalSorter
from pathlib import PurePath
from typing import Any

from vgd_kernel.engine.planning.compile import NodePlan, Plan, compile_flow, inputs_by_node
from vgd_kernel.features.tables import pandas_helpers
from vgd_kernel.features.tables.charts.group_key import group_key
from vgd_kernel.features.tables.nodes.check_table import CheckTable
from vgd_kernel.features.tables.nodes.dataframe import DataFrame
from vgd_kernel.features.tables.nodes.plot import Plot
from vgd_kernel.features.tables.nodes.read_table import ReadTable
from vgd_kernel.features.tables.nodes.write_table import WriteTable
from vgd_kernel.features.tables.notebook.script_layout import PandasScript
from vgd_kernel.features.tables.notebook.script_sums import SumChecks
from vgd_kernel.features.tables.steps.frames import rows_code, to_frame
from vgd_kernel.features.tables.steps.step import TableStep, inputs_of
from vgd_kernel.features.tables.steps.table import PandasCode, Table, WritesPandas
from vgd_kernel.model import FlowDocument, Registry
from vgd_kernel.model.document.node_names import name_and_type
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import has_environment
from vgd_kernel.nodes.common.notebook_variable import NotebookVariable
from vgd_kernel.services.variables import Snapshots
from vgd_kernel.toolkit.runtime.notebook_variables import VARIABLE_TYPE, Variables
from vgd_kernel.toolkit.runtime.path_templates import (
    VARIABLE,
    expand_path,
    variable_text,
)
from vgd_kernel.toolkit.values.deep_copies import is_pandas
from vgd_kernel.toolkit.values.typed_inputs import parse_json

_PASSING = ("junction", "link in", "link out")
_PLAIN = (*_PASSING, "inject", "debug", "comment")
_UNWRITTEN = (*_PLAIN, "report")
"""The script shows the parts of a report, and says that it makes no page of them."""

_LEGACY_TYPES = ("dataframe", "plot")
"""Flows of these alone were written as the script that builds them, and still are."""

_WITHOUT_PAGE = '# This shows the report\'s sections. To generate the page, use to_python("flow").'
_WITHOUT_EXAMPLE = (
    "# Generated without an example table, so pandas defaults apply: strings sort by code point,\n"
    "# and integers overflow above 9.2e18. Use to_python(example=table) to match your data."
)

_RESERVED_NAMES = frozenset({
    "pd", "np", "px", "io", "closing", "cursor", "database", "decimal", "feather", "file", "fsspec",
    "glob", "operator", "parquet", "part", "parts", "path", "total_row", *dir(builtins),
    *keyword.kwlist,
})  # fmt: skip


@dataclass(frozen=True, slots=True)
class _Output:
    """A node's output; without a table it is only a trigger, as from an inject node."""

    sender: str
    table: Table | None = None
    topic: str = ""


def is_of_tables(document: FlowDocument, registry: Registry) -> bool:
    """Return whether a flow has table nodes, and nothing that pandas cannot do."""
    nodes = compile_flow(document, registry, {}).nodes.values()
    others = (*_UNWRITTEN, VARIABLE_TYPE)
    working = [
        node for node in nodes if node.config is not None and node.builtin_type not in others
    ]
    are_tables = all(isinstance(node.config, WritesPandas) for node in working)
    return are_tables and any(node.builtin_type not in _LEGACY_TYPES for node in working)


def pandas_script(
    document: FlowDocument,
    registry: Registry,
    name: str,
    example: Any = None,
    variables: Variables | None = None,
) -> PandasScript:
    """Return the script. If steps have no source, it defines a function of their tables.

    Notebook variables become parameters of that function.

    Args:
        example: A sample input for steps without a source.

    Raises:
        FlowError: A table node has no plain code, or fails on its table.
    """
    plan = compile_flow(document, registry, {})  # the process's variables may be secrets
    if errors := [str(problem) for problem in plan.problems if problem.severity == "error"]:
        raise FlowError("\n".join(errors))
    if plan.loops:
        raise FlowError(
            'A "for each" loop cannot be exported as a pandas script. Use to_python("flow").'
        )
    nodes = _one_per_output({id: _with_path_variables(plan, id) for id in plan.nodes})
    senders: dict[str, list[str]] = {key: [] for key in nodes}
    for key, node in nodes.items():
        for target in _targets(node):
            senders[target].append(key)
    script = _Script(plan, example, variables or Snapshots())
    outputs: dict[str, _Output] = {}
    try:
        order = _in_order(senders)
    except CycleError:
        raise FlowError(
            "The flow contains a loop, which cannot be exported to pandas. Remove one of its wires."
        ) from None
    for key in order:
        if any(each not in outputs for each in senders[key]):
            script.leave_out(nodes[key])
        elif output := script.add(nodes[key], [outputs[each] for each in senders[key]], nodes):
            outputs[key] = output
    return script.parts(name)


def _with_path_variables(plan: Plan, id: str) -> NodePlan:
    """Return a node with the flow's parameters written into its path; dates stay placeholders."""
    node = plan.nodes[id]
    if not isinstance(node.config, ReadTable | WriteTable) or not VARIABLE.search(node.config.path):
        return node
    lookup = partial(plan.environment.get, node.entry)
    try:
        expand_path(node.config.path, lookup, 0)
    except FlowError:
        return node  # it is refused with the other fields that refer to variables
    fields = {"path": VARIABLE.sub(lambda match: variable_text(match, lookup), node.config.path)}
    config = node.config.model_copy(update=fields)
    return replace(node, entry={**node.entry, **fields}, config=config)


def _one_per_output(nodes: dict[str, NodePlan]) -> dict[str, NodePlan]:
    """Return the nodes with the second output of each *check table* as a step beside it."""
    result, twins = {}, {}
    for id, node in nodes.items():
        result[id] = node
        if isinstance(node.config, CheckTable) and any(node.wires[1:]):
            step = node.config.second_output()
            if step is None or not any(
                id in port for each in nodes.values() for port in each.wires
            ):
                raise FlowError(
                    f'The second output of node "{node.label}" has a wire, but no table to '
                    "export. Connect a source and route bad rows there, or remove the wire."
                )
            twins[id] = f"{id} bad rows"
            result[id] = replace(node, wires=node.wires[:1])
            result[twins[id]] = replace(node, config=step, wires=node.wires[1:])
    for key, node in result.items():
        if added := [twins[id] for id in _targets(node) if id in twins]:
            result[key] = replace(node, wires=((*node.wires[0], *added), *node.wires[1:]))
    return result


def _targets(node: NodePlan) -> Sequence[str]:
    return [id for port in node.wires for id in port]


def _in_order(senders: dict[str, list[str]]) -> list[str]:
    """Sort ids topologically, keeping the steps of one branch together."""
    TopologicalSorter(senders).prepare()
    awaited = {id: set(senders[id]) for id in reversed(senders)}
    receivers: dict[str, list[str]] = {id: [] for id in senders}
    for id, its_senders in awaited.items():
        for sender in its_senders:
            receivers[sender].append(id)
    ordered = []
    ahead = [id for id in awaited if not awaited[id]]
    while ahead:
        id = ahead.pop()
        ordered.append(id)
        for receiver in receivers[id]:
            awaited[receiver].remove(id)
            if not awaited[receiver]:
                ahead.append(receiver)
    return ordered


class _Script:
    def __init__(self, plan: Plan, example: Any, variables: Variables) -> None:
        self._plan = plan
        self._variables = variables
        self._example = None if example is None else to_frame(example)
        self._lines: list[str] = []
        self._imports: set[str] = set()
        self._readers: Counter[str] = Counter()  # remaining uses of each variable
        self._parameters: list[str] = []
        self._shown: dict[str, str] = {}
        self._results: dict[str, None] = {}
        self._sums = SumChecks(self._variable)
        self._workbooks: set[PurePath] = set()
        self._left_out: list[str] = []
        self._has_report = self._lacks_example = False

    def leave_out(self, node: NodePlan) -> None:
        """Record a node that has no code, or is downstream of such a node."""
        if node.type not in _PLAIN:
            self._left_out.append(" ".join((node.name or node.type).split()))

    def add(
        self, node: NodePlan, inputs: Sequence[_Output], nodes: dict[str, NodePlan]
    ) -> _Output | None:
        """Write a node; return what it sends, None when it has no code."""
        tables = [each.table for each in inputs if each.table is not None]
        for table in tables:
            self._readers[table.name] -= 1
        topic = inputs[0].topic if inputs else ""
        if node.type == "inject":
            topic = str(node.entry.get("topic") or "")
            is_read = not any(nodes[id].builtin_type == "read table" for id in _targets(node))
            is_read &= any(
                nodes[id].builtin_type != "report" for id in _targets(node)
            )  # else a text
            result = self._injected(node) if is_read else None
        elif isinstance(node.config, NotebookVariable):
            value = self._variables.read(node.config.variable, node.config.snapshot)
            if not is_pandas(value, "DataFrame"):
                raise FlowError(f'The variable "{node.config.variable}" is not a pandas DataFrame.')
            self._parameters.append(self._variable(node.config.variable))
            result = Table(self._parameters[-1], value)
        elif node.type in _PLAIN or node.config is None:
            result = tables[0] if len(tables) == 1 else None
            if node.type == "debug":
                for table in tables:
                    self._results[table.name] = None
        elif node.builtin_type == "report":
            self._results |= dict.fromkeys(table.name for table in tables)
            self._has_report = True
            return None
        elif isinstance(node.config, WritesPandas):
            if inputs_of(node.config).takes_many:
                order = [id for id, _ in inputs_by_node(nodes).get(node.id, ())]
                inputs = sorted(inputs, key=lambda each: order.index(each.sender))
            try:
                result = self._written(node, node.config, inputs)
            except FlowError as error:
                raise FlowError(f"node {name_and_type(node.label, node.type)}: {error}") from None
        else:
            self.leave_out(node)
            return None
        if result is not None:
            self._readers[result.name] += len(_targets(node))
        return _Output(node.id, result, topic)

    def _injected(self, node: NodePlan) -> Table | None:
        kind, payload = node.entry.get("payloadType"), node.entry.get("payload")
        if kind not in ("json", "str") or not payload:
            return None
        value = parse_json(payload) if kind == "json" and isinstance(payload, str) else payload
        name, frame = self._variable(node.name or node.entry.get("topic") or "df"), to_frame(value)
        self._lines.append(f"{name} = {rows_code(value)}")
        self._imports.update(pandas_helpers.definitions(self._lines[-1]))
        return Table(name, frame)

    def _written(self, node: NodePlan, config: WritesPandas, inputs: Sequence[_Output]) -> Table:
        texts = [value for value in node.entry.values() if isinstance(value, str)]
        if isinstance(config, TableStep):  # inside a field, ${1} and $( belong to a pattern
            texts = [text for text in texts if text.startswith("$")]
        if any(map(has_environment, texts)):
            raise FlowError("a field refers to a variable. Enter a fixed value.")
        declared = inputs_of(config)
        count = 2 if declared.is_second else int(node.builtin_type != "read table")
        if declared.takes_many:
            count = max(len(inputs), 1)
        if declared.is_second:
            seconds = [declared.is_second(each.sender, {"topic": each.topic}) for each in inputs]
            if sorted(seconds) != [False, True]:
                raise FlowError(
                    "the second table is not one of the node's two inputs. Choose it in the form."
                )
            inputs = inputs[::-1] if seconds[0] else inputs
        tables = [each.table or self._parameter() for each in inputs] if count else []
        tables = tables or [self._parameter() for _ in range(count)]
        if len(tables) != count:
            raise FlowError(
                f'it receives {len(tables)} tables but accepts only one. Combine them with "join '
                'tables".'
            )
        is_last = isinstance(config, (TableStep, DataFrame)) and not self._readers[tables[0].name]
        if (
            is_last
            and not node.name
            and tables[0].name not in (*self._results, *map(str, tables[1:]))
        ):
            name = tables[0].name
        else:
            name = self._variable(node.name or _result_name(node, tables))
        if isinstance(config, WriteTable) and config.writes_workbook():
            if PurePath(config.path) in self._workbooks:
                raise FlowError('plain pandas cannot add a sheet safely. Use to_python("flow").')
            self._workbooks.add(PurePath(config.path))
        frame = tables[0].frame if tables else None
        if frame is not None and not isinstance(config, TableStep | WriteTable):
            objects = pandas_helpers.functions()["as_objects"](frame)
            tables = tables if objects is frame else [Table(f"as_objects({tables[0]})", objects)]
        if type(config) is ReadTable:
            code = config.to_pandas(tables, name, self._plan.configs_after(node.id))
        elif type(config) is Plot:
            key = group_key(node.id, self._plan.sender_configs)
            code = config.to_pandas(tables, name, key)
            self._lines += self._sums.before_chart(config, tables[0], key)
        elif isinstance(config, TableStep):
            return self._take(
                node, *self._sums.checked(config, (node.id, node.label), tables, name)
            )
        else:
            code = config.to_pandas(tables, name)
        return self._take(node, code, tables[0] if code.hands_on else Table(name, code.frame))

    def _take(self, node: NodePlan, code: PandasCode, result: Table) -> Table:
        self._lines += code.lines
        self._imports.update(code.imports)
        if code.shown:
            self._shown[result.name] = code.shown
        if not _targets(node) and (isinstance(node.config, TableStep) or not code.hands_on):
            self._results[result.name] = None
        return result

    def _parameter(self) -> Table:
        self._parameters.append(self._variable("df"))
        self._lacks_example = self._example is None
        return Table(self._parameters[-1], self._example)

    def _variable(self, text: str) -> str:
        stem = _slug(text)
        names = (stem, *(f"{stem}_{number}" for number in range(2, len(self._readers) + 3)))
        name = next(name for name in names if name not in self._readers)
        self._readers[name] = 0
        return name

    def parts(self, name: str) -> PandasScript:
        lines, signature, notes = self._sums.without_unused(self._lines), "", []
        imports = self._imports | self._sums.imports
        if self._parameters:
            signature = f"{_slug(name)}({', '.join(self._parameters)})"
            if self._results:
                lines.append(f"return {', '.join(self._results)}")
        else:
            lines += [self._shown.get(result, f"print({result})") for result in self._results]
        if self._lacks_example:
            notes.append(_WITHOUT_EXAMPLE)
        if self._has_report:
            notes.append(_WITHOUT_PAGE)
        if self._left_out:
            notes.append(f"# Omitted (no pandas equivalent): {', '.join(self._left_out)}")
        return PandasScript(name, lines, imports, signature, notes)


def _result_name(node: NodePlan, tables: Sequence[Table]) -> str:
    """Return a variable name for the result of an unnamed node."""
    if not tables:
        return PurePath(str(node.entry.get("path") or "")).stem
    nouns = {
        "filter rows": "filtered", "select columns": "selected", "add column": "extended",
        "group rows": "summary", "join tables": "joined", "sort rows": "ordered",
        "unique rows": "subset", "pivot table": "reshaped", "clean table": "cleaned",
        "plot": "figure",
    }  # fmt: skip
    return nouns.get(node.builtin_type, "table")


def _slug(text: str) -> str:
    slug = re.sub(r"\W+", "_", text.lower(), flags=re.ASCII).strip("_") or "df"
    return f"df_{slug}" if slug[0].isdigit() or slug in _reserved() else slug


@cache
def _reserved() -> frozenset[str]:
    """Return the names that a table must not hide."""
    # These are slow to import.
    from vgd_kernel.features.tables import stored_times
    from vgd_kernel.features.tables.formats import (
        script_dates,
        script_reading,
        script_totals,
        script_writing,
    )

    modules = script_dates, script_reading, script_totals, script_writing, stored_times
    return _RESERVED_NAMES.union(*map(vars, modules), pandas_helpers.names())
