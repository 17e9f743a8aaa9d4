"""Extracts a `Workflow` from a flow for export: its notebooks, their order and their parameters.

Each parameter is filled as the notebook node would fill it: from the node's form, else by name from
the payload, else from earlier results.
"""

import json
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from graphlib import CycleError, TopologicalSorter
from keyword import iskeyword
from pathlib import Path
from typing import Any

from pydantic import BaseModel, ValidationError

from vgd_kernel.features.jobs.exporting.plans import with_times_of
from vgd_kernel.features.jobs.exporting.workflow import ExportError, Result, Step, Workflow
from vgd_kernel.features.jobs.model import JobPlan, TimeTrigger
from vgd_kernel.features.jobs.nodes.notebook import Notebook
from vgd_kernel.features.jobs.running.flow_parameters import flow_parameters
from vgd_kernel.features.jobs.running.notebook_parameters import (
    JUPYTEXT_SUFFIX,
    notebook_parameters,
    read_notebook,
)
from vgd_kernel.features.jobs.running.parameters import NOT_FOR_TIMES, due_format
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.document.expand import environment_pairs
from vgd_kernel.model.document.wiring import is_structural, links_of, wires_of
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.parameters import Parameter, in_types
from vgd_kernel.model.registry import mention
from vgd_kernel.nodes.common.inject import Inject
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.values.paths import parse_message_path
from vgd_kernel.toolkit.values.typed_inputs import constant_input, parse_json, with_exact_integer

Node = Mapping[str, Any]

PASS_THROUGH = frozenset({"junction", "link in", "link out"})
"""Node types that pass messages through unchanged."""


@dataclass(frozen=True, slots=True)
class Order:
    """The notebooks of a flow.

    Attributes:
        sources: Id of each notebook, in an order in which they can run, to what leads to it: one
            inject node, notebooks, or nothing for a first step.
        notes: The nodes that are left behind.
    """

    sources: Mapping[str, tuple[Node, ...]]
    notes: tuple[str, ...]


def read_order(document: FlowDocument) -> Order:
    """Return the dependencies between a flow's notebooks, and the nodes that are not exported.

    Raises:
        ExportError: There is no notebook, or whether and how often one runs is decided by
            something else than wires.
    """
    nodes = {node["id"]: node for node in document if _is_enabled(node, document)}
    links = links_of(document)
    feeders: dict[str, list[str]] = {id: [] for id in nodes}
    for id, node in nodes.items():
        for target in (*(target for _, target in wires_of(node)), *sorted(links.get(id, ()))):
            feeders.get(target, []).append(id)
    for node in nodes.values():
        _check_step(node, nodes)
    wired = {target for node in document for _, target in wires_of(node)}
    sources = {
        id: _sources(node, nodes, feeders) if id in wired else ()
        for id, node in nodes.items()
        if node["type"] == "notebook"
    }
    if not sources:
        raise ExportError(
            "The flow has no enabled notebook node. Only workflows can be exported: notebook "
            "nodes that are wired together. Run other flows with `vgd deploy` or `vgd job add`."
        )
    graph = {id: [node["id"] for node in before] for id, before in sources.items()}
    try:
        ordered = list(TopologicalSorter(graph).static_order())
    except CycleError as error:
        raise ExportError(
            f"{mention(nodes[error.args[1][0]])} is part of a loop, but other engines run each "
            "notebook only once. Remove a wire."
        ) from None
    notes = tuple(_notes_on_omitted(document, nodes, set(ordered)))
    return Order({id: sources[id] for id in ordered if id in sources}, notes)


def _is_enabled(node: Node, document: FlowDocument) -> bool:
    tab = str(node.get("z") or "")
    return not node.get("d") and not (tab in document and document.entry(tab).get("disabled"))


def _check_step(node: Node, nodes: Mapping[str, Node]) -> None:
    if node["type"] == "job":
        raise ExportError(
            f"{mention(node)} runs a job on this server, which other engines cannot do. Replace "
            "it with a notebook node."
        )
    home = nodes.get(str(node.get("z") or ""), {})
    if node["type"] == "notebook" and home.get("type") == "subflow":
        raise ExportError(f"{mention(node)} is in a subflow. Move it to a tab.")


def _sources(
    step: Node, nodes: Mapping[str, Node], feeders: Mapping[str, list[str]]
) -> tuple[Node, ...]:
    """Return the inject and notebook nodes whose messages come to a notebook, by their ids."""
    waiting, seen = [*feeders[step["id"]]], set[str]()
    sources: list[Node] = []
    while waiting:
        node = nodes[waiting.pop()]
        if node["id"] in seen:
            raise ExportError(
                f"{mention(node)} reaches {mention(step)} by two paths, but other engines run "
                "each notebook only once. Remove a wire."
            )
        seen.add(node["id"])
        if node["type"] in PASS_THROUGH:
            waiting += feeders[node["id"]]
        elif node["type"] == "notebook" or (node["type"] == "inject" and not feeders[node["id"]]):
            sources.append(node)
        else:
            raise ExportError(
                f"{mention(node)} is upstream of {mention(step)}, but only inject, notebook, "
                "link and junction nodes can be exported. Move its work into a notebook. A "
                "notebook with several incoming wires waits for all of them automatically."
            )
    if not sources:
        raise ExportError(
            f"Nothing starts {mention(step)}. Wire it to an inject node or a notebook, or "
            "disable it."
        )
    if len(sources) > 1 and any(node["type"] == "inject" for node in sources):
        raise ExportError(
            f"{mention(step)} is started by both an inject node and another node, so it runs "
            "twice. Remove a wire, so that it is started by one inject node or only by notebooks."
        )
    return tuple(sorted(sources, key=lambda node: str(node["id"])))


def _notes_on_omitted(
    document: FlowDocument, enabled: Mapping[str, Node], carried: set[str]
) -> Iterator[str]:
    for node in document:
        kind = node["type"]
        is_frame = is_structural(kind) and not kind.startswith("subflow:")
        if is_frame or node["id"] in carried:
            own = node.get("vgd")
            if isinstance(own, Mapping):
                for key in own:
                    yield f'The setting "{key}" of {mention(node)} is not exported.'
        elif kind not in (*PASS_THROUGH, "comment"):
            why = "no notebook depends on it" if node["id"] in enabled else "it is disabled"
            yield f"T{mention(node)[1:]} is not exported: {why}."


def read_workflow(document: FlowDocument, folder: Path, plan: JobPlan) -> Workflow:
    """Return the workflow of a flow.

    Args:
        folder: What the paths of its notebooks are relative to; they are read for their parameters.
        plan: Schedule, retries, and values of the flow's parameters.

    Raises:
        FlowError: A notebook cannot be read, a value is wrong, or another engine would not do the
            same (`ExportError`).
    """
    order = read_order(document)
    values = in_types(flow_parameters(document.entries()), plan.parameters, of="the flow")
    reader = _Reader(document, folder, values, plan)
    steps = tuple(reader.step(document.entry(id), order.sources[id]) for id in order.sources)
    plan, timing_notes = with_times_of(reader.injects.values(), plan)
    unused = [
        f'The parameter "{name}" is not exported: no notebook uses it.'
        for name in values
        if name not in (*reader.parameters, "payload")
    ]
    notes = dict.fromkeys((*order.notes, *reader.notes, *unused, *timing_notes))
    return Workflow(plan, reader.parameters, steps, tuple(notes))


class _StepInputs:
    """The source of each parameter of a step. At first, parameters are matched by name."""

    def __init__(
        self,
        declared: Collection[str] | None,
        offered: dict[str, Any],
        after: tuple[str, ...],
        earlier: list[str],
    ) -> None:
        self._offered, self._after, self._earlier = offered, after, earlier
        by_name = [*(id for id in earlier if id not in after), *after]
        self.results = {name: tuple(Result(id, name) for id in by_name) for name in declared or ()}
        self.constants = {k: v for k, v in offered.items() if declared is None or k in declared}
        self.variables: dict[str, Variable] = {}

    def take_from_message(self, parameter: str, path: Any, where: str) -> None:
        """Fill a parameter from a message property: an earlier result, or an initial value."""
        match parse_message_path(to_text(path)):
            case ("payload", str(key)) if self._after:
                named = [Result(id, key) for id in self._after]
            case ("steps", str(id), str(key)) if id in self._earlier:
                named = [Result(id, key)]
            case ("payload", str(key)) if key in self._offered:
                self.constants[parameter], named = self._offered[key], []
            case _:
                raise ExportError(
                    f"{where} is msg.{path}, which cannot be exported. Use "
                    "msg.payload.NAME or msg.steps.ID.NAME to refer to a result of an "
                    "earlier notebook."
                )
        others = (each for each in self.results.get(parameter, ()) if each not in named)
        self.results[parameter] = (*others, *named)


class _Reader:
    """Reads steps, each after those that it waits for."""

    def __init__(
        self, document: FlowDocument, folder: Path, values: Mapping[str, Any], plan: JobPlan
    ) -> None:
        self.parameters: dict[str, Any] = {}
        self.injects: dict[str, Inject] = {}
        self.notes: list[str] = []
        self._document, self._folder, self._values = document, folder, values
        self._kernel = plan.kernel
        self._due_parameter = (
            plan.trigger.parameter if isinstance(plan.trigger, TimeTrigger) else ""
        )
        self._history: dict[str, list[str]] = {}  # the keys of `msg.steps` behind each step

    def step(self, node: Node, sources: tuple[Node, ...]) -> Step:
        config = _config(Notebook, node)
        notebook = self._notebook(node, config)
        declared = notebook_parameters(notebook)
        after = tuple(source["id"] for source in sources if source["type"] == "notebook")
        earlier = list(dict.fromkeys(id for source in after for id in self._history[source]))
        self._history[node["id"]] = [*earlier, node["id"]]
        offered = {} if after else self._initial_values(sources)
        if declared is None and after:
            self.notes.append(
                f"{config.notebook} is not a Python notebook, so it receives only the results "
                "listed in its node."
            )

        inputs = _StepInputs(declared, offered, after, earlier)
        self._read_form(node, config, inputs)
        from_due = self._take_due_time(inputs, declared or {})
        constants, variables = inputs.constants, inputs.variables

        defaults = {name: variable.default for name, variable in variables.items()}
        typed = in_types(
            declared or {}, constants | defaults, of=f"the notebook {config.notebook}", more=True
        )
        for name, variable in variables.items():
            self._declare(variable.name, typed[name], node)
        results = {
            name: each for name, each in inputs.results.items() if each and name not in typed
        }
        types = {
            name: kind
            for name, parameter in (declared or {}).items()
            if name in (*typed, *results, *from_due)
            and (kind := self._task_type(parameter, is_typed=name in typed))
        }
        return Step(
            node["id"],
            str(node.get("name") or Path(config.notebook).stem),
            config.notebook,
            config.output,
            after,
            {name: typed[name] for name in constants},
            {name: variable.name for name, variable in variables.items()},
            results,
            from_due,
            types,
        )

    def _take_due_time(
        self, inputs: _StepInputs, declared: Mapping[str, Parameter]
    ) -> dict[str, str]:
        """Return `Step.from_due`, and remove the inputs that it replaces."""
        due, formats = self._due_parameter, {}
        if due not in self._values:  # a value that is given for the job wins
            of_flow = flow_parameters(self._document.entries()).get(due)
            for name, variable in list(inputs.variables.items()):
                if variable.name == due:
                    formats[name] = due_format(of_flow)
                    del inputs.variables[name]
                    inputs.results.pop(name, None)
        own = declared.get(due)
        is_free = due not in inputs.constants and due not in inputs.variables
        if own is None or own.kind in NOT_FOR_TIMES or not is_free:
            return formats
        if due not in formats or own.time_type == "date":
            formats[due] = due_format(own)
        return formats

    def _task_type(self, parameter: Parameter, *, is_typed: bool) -> str:
        """Return the type that a task converts a value to, if any.

        ``is_typed`` says that the value already has its JSON type.
        """
        if parameter.name == self._due_parameter and parameter.time_type:
            return parameter.time_type
        if parameter.is_converted:
            return parameter.object_type
        return parameter.kind if parameter.kind in ("int", "float") and not is_typed else ""

    def _initial_values(self, sources: tuple[Node, ...]) -> dict[str, Any]:
        """Return the values in the payload of a step that follows no other notebook."""
        payload = self._payload(sources[0]) if sources else self._values.get("payload")
        return payload if isinstance(payload, dict) else {}

    def _read_form(self, node: Node, config: Notebook, inputs: _StepInputs) -> None:
        """Add the parameters that a node's form sets; of rows with one name, the last counts."""
        for row in {row.p: row for row in config.parameters if row.p}.values():
            where = f'the parameter "{row.p}" of {mention(node)}'
            if not row.p.isidentifier() or iskeyword(row.p):
                raise ExportError(f"{where} is not a valid name. Use an identifier such as day_1.")
            name = variable_in(row.v)
            if row.vt == "env" or (name and row.vt in ("str", "num", "bool")):
                name = name or to_text(row.v)
                variable = read_variable(name, node, self._document, self._values, where)
                value = variable.default
                value = value if row.vt == "env" else constant(value, row.vt, where)
                inputs.variables[row.p] = Variable(name, value)
                inputs.constants.pop(row.p, None)
            elif row.vt != "msg":
                inputs.constants[row.p] = constant(row.v, row.vt, where)
            else:
                inputs.take_from_message(row.p, row.v, where)

    def _notebook(self, node: Node, config: Notebook) -> dict[str, Any]:
        """Return the notebook of a node, and note what other engines do differently."""
        if not config.notebook or variable_in(config.notebook) or variable_in(config.output):
            raise ExportError(
                f"{mention(node)} receives a path only at run time. Enter the paths of the "
                "notebook and its executed copy in the node."
            )
        if config.notebook.endswith(JUPYTEXT_SUFFIX):
            raise ExportError(
                f"papermill cannot run the script {config.notebook}. Convert it with `jupytext "
                "--to ipynb --set-kernel -`, and choose that notebook in the node."
            )
        notebook = read_notebook(self._folder / config.notebook)
        if not (self._kernel or notebook["metadata"].get("kernelspec", {}).get("name")):
            raise ExportError(
                f"{config.notebook} has no kernelspec. Specify a kernel for the export, or choose "
                "one in JupyterLab and save the notebook."
            )
        if config.reuse == "always":
            self.notes.append(f"{config.notebook} runs every time: no earlier run is reused.")
        if Path(config.notebook).anchor or ".." in Path(config.notebook).parts:
            self.notes.append(f"{config.notebook} is outside the workflow's folder.")
        tags = (cell.get("metadata", {}).get("tags", ()) for cell in notebook["cells"])
        if any("raises-exception" in each for each in tags):
            self.notes.append(
                f"{config.notebook} has a cell tagged raises-exception: its error fails the step."
            )
        return notebook

    def _payload(self, node: Node) -> Any:
        inject = self.injects[node["id"]] = _config(Inject, node)
        payload = None
        for prop in inject.props:
            where = f"msg.{prop.p} of {mention(node)}"
            match parse_message_path(prop.p):
                case ("payload",):
                    is_own = prop.v is None
                    kind = (inject.payloadType if is_own else prop.vt) or "str"
                    if kind != "date":  # a time has no names for a notebook to take
                        payload = constant(inject.payload if is_own else prop.v, kind, where)
                case ("payload", str(key)) if isinstance(payload, dict | None):
                    payload = {**(payload or {}), key: constant(prop.v, prop.vt or "str", where)}
                case ("notebook" | "payload" | "steps", *_):
                    raise ExportError(
                        f"{where} changes what a notebook does and cannot be exported. Set it in "
                        "the notebook node instead."
                    )
        return payload if self._values.get("payload") is None else self._values["payload"]

    def _declare(self, name: str, default: Any, node: Node) -> None:
        before = self.parameters.setdefault(name, default)
        if before != default or isinstance(before, bool) != isinstance(default, bool):
            raise ExportError(
                f"The parameter {name!r} is {default!r} for {mention(node)} but {before!r} for "
                "an earlier node. Use the same value and type, or give each parameter its own "
                "name."
            )
        if isinstance(default, int):  # one notebook that needs a whole number decides
            self.parameters[name] = default


def _config[Config: BaseModel](node_type: type[Config], node: Node) -> Config:
    fields = {name: node[name] for name in node_type.model_fields if name in node}
    try:
        return node_type.model_validate(fields)
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        field = ".".join(map(str, first["loc"])) or "a field"
        raise ExportError(
            f"{field} of {mention(node)} is invalid: {first['msg']}. Correct it in the node."
        ) from None


CONSTANT_TYPES = ("str", "num", "bool", "json")

_VARIABLE = re.compile(r"\$(?:\{(\S+)\}|\((\S+)\))")
"""A field that is just this is replaced by the variable when a flow starts."""


@dataclass(frozen=True, slots=True)
class Variable:
    """A value of a tab's environment, which is a parameter of the workflow."""

    name: str
    default: Any


def variable_in(text: Any) -> str:
    """Return the name of the variable that a field refers to, or an empty string.

    >>> variable_in("${site}"), variable_in("at ${site}")
    ('site', '')
    """
    match = _VARIABLE.fullmatch(text) if isinstance(text, str) else None
    return (match[1] or match[2]) if match else ""


def constant(value: Any, kind: str, where: str) -> Any:
    """Return the value of a typed input that is the same in every run.

    Raises:
        ExportError: It is computed, or has no JSON form.
    """
    if kind not in CONSTANT_TYPES:
        raise ExportError(
            f"{where} has the type {kind!r}, which cannot be exported. Use a string, number, "
            "boolean, JSON, tab environment variable or result, or compute the value in a "
            "notebook."
        )
    try:
        value = with_exact_integer(value, kind)
        plain = parse_json(to_text(value)) if kind == "json" else constant_input(value, kind)
        return json.loads(json.dumps(plain, allow_nan=False))
    except ExpressionError, ValueError:
        raise ExportError(f"{where} is {value!r}, which is not a valid {kind!r} value.") from None


def read_variable(
    name: str, node: Node, document: FlowDocument, values: Mapping[str, Any], where: str
) -> Variable:
    """Return the variable that a node sees under a name; ``values`` override the tab's.

    ``where`` names the field, for errors.

    Raises:
        ExportError: It is a secret, or not declared on the node's tab.
    """
    holders, seen = [], set()
    group = node.get("g")
    while isinstance(group, str) and group in document and group not in seen:
        seen.add(group)
        holders.append(document.entry(group))
        group = holders[-1].get("g")
    if node.get("z") in document:
        holders.append(document.entry(node["z"]))
    for holder in holders:
        pair = {each.get("name"): each for each in environment_pairs(dict(holder))}.get(name)
        if pair is None:
            continue
        if pair.get("type") == "cred":
            raise ExportError(
                f"{where} is the secret {name!r}, and secrets cannot be exported. Have the "
                "notebook read it from the other engine's secrets."
            )
        if holder["type"] != "tab":
            break
        if name in values:
            return Variable(name, values[name])
        kind = str(pair.get("type", "str"))
        return Variable(name, constant(pair.get("value"), kind, f"the tab variable {name!r}"))
    raise ExportError(
        f"{where} refers to the environment variable {name!r}, but only variables of the node's "
        "tab become parameters. Declare it on the tab, not in a group."
    )
