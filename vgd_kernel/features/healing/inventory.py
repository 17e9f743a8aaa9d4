"""Lists the data that a run holds, and what a restart would lose. Runs on the worker.

Contexts, node states and held messages are saved, so they survive a restart. Everything else that
a node may have in memory is listed, also when it is not certain that there is any.
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine.state.change_tracker import STATES
from vgd_kernel.engine.state.snapshot import HELD

if TYPE_CHECKING:
    from vgd_kernel.engine import Run
    from vgd_kernel.engine.planning.compile import NodePlan

_JS_ASSIGNED = re.compile(r"(?<![.\w$])([A-Za-z_$][\w$]*)\s*(?:[-+*/|&?]{0,2}=(?![=>])|\+\+|--)")
_JS_DECLARED = re.compile(r"(?:\b(?:let|const|var)\s+|[,({]\s*)([A-Za-z_$][\w$]*)")
_JS_PROPERTY = re.compile(r"\b(?:context|node|this|globalThis)\.([\w$]+)\s*(?:\S{0,2}=(?!=)|\+\+)")
_TIMERS = re.compile(r"\b(?:setTimeout|setInterval|node\.after)\(")
_NAMES_SHOWN = 4


@dataclass(slots=True)
class Holding:
    """The data of one node or tab. Each text completes the sentence "It would lose …".

    Attributes:
        within: Its id, and the ids of the subflow instances and the tab around it.
        context: Its context, which a restart keeps and a deployment that changes it does not.
        state: Likewise its state, and the messages that it holds.
        memory: What it has outside of these, which any restart of it loses.
        messages: Those in transit that any restart of it loses.
        run: What only a restart of its whole replica loses.
    """

    within: list[str]
    context: list[str] = field(default_factory=list)
    state: list[str] = field(default_factory=list)
    memory: list[str] = field(default_factory=list)
    messages: list[str] = field(default_factory=list)
    run: list[str] = field(default_factory=list)


async def take_inventory(run: Run) -> dict[str, Any]:
    """Return the `Holding` of everything that has data, as JSON by id; ``""`` is the run itself."""
    persister = run.options.persister
    unsaved = await persister.unsaved() if persister is not None else []
    contexts, rows = run.contexts, run.meter.read(())["nodes"]
    states, busy = contexts.all_states(), run.repairs.in_progress()
    keys: defaultdict[str, list[str]] = defaultdict(list)
    for store in contexts.stores.values():
        for scope, values in store.last_known.items():
            keys[scope] += map(str, values)
    holdings = {"": Holding([])}
    labels = {"global": "the global context"}
    for id, row in rows.items():
        plan = run.plan_of(id)
        assert plan is not None, "the meter reads the nodes that run"
        node = f'"{plan.label}"'
        holding = holdings[id] = Holding(list(_node_and_containers(run, id)))
        scope = contexts.node_scope(id, plan.container)
        labels |= {scope: f"the context of {node}", id: f"the state of {node}"}
        if keys[scope]:
            holding.context.append(f"the context of {node} ({_listed(keys[scope])})")
        state = states.get(id, {})
        if state.keys() - {HELD}:
            holding.state.append(f"the state of {node}")
        if state.get(HELD):
            holding.state.append(f"the messages that {node} holds")
        holding.memory += _in_memory(plan, node)
        if row["queued"] or id in busy:
            holding.messages.append(f"the messages that {node} has not finished")
        if plan.builtin_type == "inject" and plan.entry.get("once"):
            holding.run.append(f"the values that {node} initializes, because it fires at startup")
        if _misses_messages(run, plan):
            holding.messages.append(f"the messages sent to {node} in the meantime")
        if plan.container and (names := keys[plan.container]):
            flow = holdings.setdefault(f"flow:{plan.container}", Holding(holding.within[1:]))
            flow.context = [f"the flow context ({_listed(names)})"]
    for store_name, scope, key in unsaved:
        where = labels.get(scope, "the flow context")
        what = "some held messages" if (store_name, key) == (STATES, HELD) else f'"{key}"'
        holdings[""].run.append(f"{what} in {where}, which cannot be saved")
    modules = run.options.folder and run.options.folder.modules
    if modules and (names := modules.loaded()):
        holdings[""].run.append(f"the variables of the modules {_listed(names)}")
    return {
        id: asdict(each)
        for id, each in holdings.items()
        if each.context or each.state or each.memory or each.messages or each.run
    }


def _node_and_containers(run: Run, id: str) -> Iterator[str]:
    while id:
        yield id
        id = plan.container if (plan := run.plan_of(id)) else ""


def _in_memory(plan: NodePlan, node: str) -> Iterator[str]:
    """Yield what a node may have outside of its context and state."""
    entry, kind = plan.entry, plan.builtin_type
    has_python_code = plan.config is not None and "python code" in plan.config.spec.roles
    if plan.config is not None and not kind:
        yield f"whatever {node} keeps in memory"  # the node of a package
    elif has_python_code or kind == "function":
        code = str(entry.get("code" if has_python_code else "func") or "")
        is_python = has_python_code or entry.get("language") == "python"
        if names := sorted(set(_python_variables(code) if is_python else _js_variables(code))):
            yield f"the variables of {node} ({_listed(names)})"
        has_setup = _has_setup(code) if is_python else False
        if has_setup or (kind == "function" and plan.config and plan.config.is_source()):
            yield f"the values that the startup code of {node} resets"
        if _TIMERS.search(code):
            yield f"the pending timers of {node}"
    elif kind == "sql" and entry.get("engine") != "server":
        if entry.get("file") in (None, "", ":memory:"):
            yield f"the in-memory database of {node}"
    elif kind == "split" and entry.get("stream"):
        yield f"the incomplete chunk that {node} holds"


def _parsed(code: str) -> tuple[ast.Module, list[ast.stmt]]:
    """Return the syntax tree, and its top-level statements if the code defines ``handle``."""
    try:
        tree = ast.parse(code)
    except SyntaxError, ValueError:  # the node does not run
        tree = ast.parse("")
    is_module = any(getattr(each, "name", "") == "handle" for each in tree.body)
    return tree, tree.body if is_module else []


def _python_variables(code: str) -> Iterator[str]:
    """Yield the names whose values can change, and last from one message to the next."""
    tree, statements = _parsed(code)
    for each in ast.walk(tree):
        if isinstance(each, ast.Global):
            yield from each.names
    for each in statements:
        if isinstance(each, ast.Assign | ast.AnnAssign) and not _is_constant(each.value):
            yield from map(ast.unparse, getattr(each, "targets", None) or [each.target])  # type: ignore[union-attr]
        elif isinstance(each, ast.ClassDef):
            yield each.name
        elif isinstance(each, ast.FunctionDef | ast.AsyncFunctionDef):
            defaults = (*each.args.defaults, *each.args.kw_defaults)
            if not all(map(_is_constant, defaults)):
                yield each.name


def _has_setup(code: str) -> bool:
    """Return whether a Python module runs more than imports, definitions and assignments."""
    plain = (ast.Import, ast.ImportFrom, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)
    return any(
        not _is_constant(each.value)
        if isinstance(each, ast.Expr)
        else not isinstance(each, (*plain, ast.AnnAssign))
        and not (isinstance(each, ast.Assign) and isinstance(each.targets[0], ast.Name))
        for each in _parsed(code)[1]
    )


def _is_constant(value: ast.expr | None) -> bool:
    return value is None or isinstance(value, ast.Constant)


def _js_variables(code: str) -> set[str]:
    """Return the names that JavaScript assigns without declaring them, and properties it adds."""
    undeclared = set(_JS_ASSIGNED.findall(code)) - {"msg", *_JS_DECLARED.findall(code)}
    return undeclared | set(_JS_PROPERTY.findall(code))


def _misses_messages(run: Run, plan: NodePlan) -> bool:
    """Return whether a source silently misses messages while it is down, unlike HTTP."""
    config = plan.config
    if config is None or config.spec.config or not config.is_source():
        return False
    if plan.builtin_type == "mqtt in":
        broker = run.plan_of(str(plan.entry.get("broker")))
        session = broker.entry if broker is not None else {}
        is_kept = session.get("clientid") and session.get("cleansession") in (False, "false")
        return not is_kept or str(plan.entry.get("qos")) == "0"
    is_outer = not config.spec.inputs and not config.spec.hears and any(plan.wires)
    return is_outer and plan.builtin_type not in ("inject", "http in", "link in", "tool")


def _listed(names: list[str]) -> str:
    more = len(names) - _NAMES_SHOWN
    shown = ", ".join(name[:40] for name in names[:_NAMES_SHOWN])
    return f"{shown} and {more:,} more" if more > 0 else shown
