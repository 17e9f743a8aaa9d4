"""Decides which tabs run in Node-RED's runtime, and which of their nodes stay in Python.

A tab is an *island* if it has a community node, or a node whose result may differ in Python
(`toolkit.js.fast_path`). So is every tab that shares links, connections or the global context with
one. Node-RED's own code runs the core nodes of an island. A node stays in Python if Node-RED lacks
it, or lacks something that the run promises for it (`Guarantees`).

The runtime is a Node.js process, and is used only if it is installed. All built-in nodes of a
sandboxed flow stay in Python.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Container, Iterator, Mapping
from dataclasses import field, replace
from typing import Any, Literal, NamedTuple

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.planning.compile import NodePlan, Plan
from vgd_kernel.model.catalog.community import Guest, NodeRedDemand, NodeRedRuntime
from vgd_kernel.model.document.expand import LISTENERS, SUBFLOW_PREFIX
from vgd_kernel.model.document.node_names import name_and_type
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.flow import Entry
from vgd_kernel.toolkit.distribution.shared_state import calls_by_name, texts_in, uses_global
from vgd_kernel.toolkit.js.fast_path import (
    Analysis,
    Difference,
    may_keep_objects,
    restart_losses,
    sets_nested_property,
    sharing_nodes,
)

HOLDING = frozenset({"batch", "csv", "delay", "join", "rbe", "sort", "split", "trigger"})
FILE_TYPES = frozenset({"exec", "file", "file in", "watch"})
_SUPERVISED = frozenset({"http request", "mqtt in", "mqtt out"})
_IN_PLACE = frozenset({"delay", "exec", "file", "file in", "http request", "rbe", "switch"})
_WEBSOCKETS = frozenset({"websocket-client", "websocket-listener"})
_SELF_CONTAINED = HOLDING | FILE_TYPES | {
    "change", "html", "http request", "json", "junction", "range", "switch", "template", "xml",
    "yaml",
}  # fmt: skip
"""Types that share nothing but messages with other nodes, unless they name a context."""

_CORE = _SELF_CONTAINED | _SUPERVISED | _WEBSOCKETS | LISTENERS | {
    "function", "http in", "http response", "inject", "link call", "link in", "link out", "tcp in",
    "tcp out", "tcp request", "udp in", "udp out", "websocket in", "websocket out",
}  # fmt: skip
_CONTEXT = re.compile(r"\b(?:flow|global)(?:Context)?\b|^env$")
_KEEPS_MESSAGE = re.compile(
    r"(?:\.set\([^,]+,|\.push\(|\.unshift\(|[^=!]=)\s*msg\s*[,;)\n]"
    r"|set(?:Timeout|Interval)\([^;]*\bmsg\b|set(?:Timeout|Interval)\([^{;]*\{[^}]*\bmsg\b"
)
_CREATES_INSTANCE = re.compile(r"new (?!(?:Array|Date|Error|Object|Promise)\b)[A-Z]")
_USES_BUFFER = re.compile(r"\bBuffer\.(?:alloc|concat|from)|\.write(?:U?Int|Big|Float|Double)")
_RETURNS_MESSAGE = re.compile(r"\breturn[\s\[]*(?:\w+,\s*)*msg\b")
_SENDS_SEVERAL = re.compile(r"\bsend\b|\breturn\b(?!\s*(?:[{};]|(?:msg|null)\s*(?:[;}]|$)))", re.M)


class TabEngine(NamedTuple):
    """The engine that runs a tab, and a sentence with the reason."""

    engine: Literal["python", "node-red"]
    reason: str


@dataclass(frozen=True, slots=True)
class Guarantees:
    """Guarantees that a run gives its core nodes, and that Node-RED would not.

    Attributes:
        is_confined: A sandbox guards them, so only community nodes run in Node.js.
        keeps_state: Their held messages outlive the run.
        is_deployed: MQTT is acknowledged after checkpoints, and requests have circuit breakers.
        has_folder: Their paths are resolved through a `FlowFolder`.
        guards_code: Functions may not access files, or may not use the network.
        has_virtual_time: Timers follow the clock of a test.
        in_python: Nodes that hold messages in Python during a deploy, and so stay there.
        in_node_red: Nodes whose state is in Node-RED, which keeps their tabs there.
    """

    is_confined: bool = False
    keeps_state: bool = False
    is_deployed: bool = False
    has_folder: bool = False
    guards_code: bool = False
    has_virtual_time: bool = False
    in_python: frozenset[str] = frozenset()
    in_node_red: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Islands:
    """The part of a plan that runs in Node-RED.

    Attributes:
        reasons: Why, by the id of the tab; nodes on no tab count as the tab ``""``.
        hosted: Ids of the nodes that Node.js runs.
        warnings: Where the result may differ from Node-RED's, now or after a restart.
        sharing: Python nodes whose messages may have objects that a function has kept.
        refreshed: Those that hold copies of objects which Node.js may change meanwhile.
    """

    reasons: Mapping[str, str] = field(default_factory=dict)
    hosted: frozenset[str] = frozenset()
    warnings: tuple[Problem, ...] = ()
    refreshed: frozenset[str] = frozenset()
    sharing: frozenset[str] = frozenset()

    def engines(self, plan: Plan) -> dict[str, TabEngine]:
        python = TabEngine("python", "Nothing on this tab needs Node-RED's runtime.")
        tabs = {id: python for id, each in plan.flow.containers.items() if each.parent is None}
        return tabs | {id: TabEngine("node-red", why) for id, why in self.reasons.items()}

    def function_engines(self, plan: Plan) -> dict[str, TabEngine]:
        """Return the engine of each function node on an island, by ID."""
        if not self.reasons:
            return {}
        python = TabEngine("python", "Node-RED's runtime runs its tab, but cannot run this node.")
        return {
            id: TabEngine("node-red", self.reasons[tab]) if id in self.hosted else python
            for id, node in plan.nodes.items()
            if node.builtin_type == "function" and (tab := _tab(plan, node)) in self.reasons
        }


def engine_note(tab: str, label: str | None, reason: str | None) -> str:
    """Return the sentences that say why a tab is an island, or that it is no longer one."""
    where = f'The tab "{label or tab}"' if tab else "The flow"
    if reason is None:
        return f"{where} moves back from Node-RED's runtime to the Python engine."
    return f"{where} runs in Node-RED's runtime. {reason}"


def choose_engines(
    plan: Plan,
    guarantees: Guarantees,
    services: Mapping[type, Any],
    analysis: Analysis | None = None,
) -> Islands:
    """Return the islands of a run with these services; ``analysis`` has seen its earlier plans."""
    demand, runtime = services.get(NodeRedDemand), services.get(NodeRedRuntime)
    entries = [node.entry for node in plan.nodes.values()]
    inexact = (analysis or Analysis()).differences(entries) if runtime else {}
    for id in [id for id, each in inexact.items() if each.may_be_invalid]:
        if (config := plan.nodes[id].config) is None or any(config.examine(services.__getitem__)):
            del inexact[id]  # no engine can run it

    def losses(emulated: Container[str]) -> list[Problem]:
        if not guarantees.keeps_state:
            return []
        return [
            _warning(node, *loss)
            for id, node in plan.nodes.items()
            for loss in restart_losses(node.entry, is_emulated=id in emulated)
        ]

    if not (inexact or demand or plan.has_guests or guarantees.in_node_red):
        return Islands(warnings=tuple(losses(())))
    obstacle = runtime.obstacle() if runtime and inexact else ""
    if guarantees.is_confined or guarantees.has_virtual_time:
        obstacle = "Node-RED's runtime cannot run it in a sandbox, or on the clock of a test."

    def reason(entry: Entry) -> str:
        if not obstacle and (id := entry["id"]) in inexact:
            return f"The node {_name(plan.nodes[id])} {inexact[id].cause}."
        return str(demand.reason(entry)) if demand else ""

    islands = find_islands(plan, guarantees, reason)
    if earlier := guarantees.in_node_red - islands.hosted:
        why = "It stays there to keep its state, until a Full deploy finds only plain data in it."

        def reason_to_stay(entry: Entry) -> str:
            return reason(entry) or (why if entry["id"] in earlier else "")

        islands = find_islands(plan, guarantees, reason_to_stay)

    warnings = losses(inexact.keys() - islands.hosted)
    emulated = {id: each for id, each in inexact.items() if id not in islands.hosted}
    warnings += _emulation_warnings(plan, guarantees, emulated, obstacle)
    sharing = sharing_nodes(entries, inexact) - islands.hosted
    return _with_sharing(plan, replace(islands, warnings=tuple(warnings)), sharing)


def _emulation_warnings(
    plan: Plan, guarantees: Guarantees, emulated: Mapping[str, Difference], obstacle: str
) -> Iterator[Problem]:
    """Yield warnings for the nodes that stay in Python although they behave differently there."""
    advice = obstacle or "Node-RED's runtime cannot run graph steps, or use the replicated store."
    for id, (cause, effect, _) in emulated.items():
        is_function = plan.nodes[id].builtin_type == "function"
        if obstacle or is_function:
            text = f"{'The code' if is_function else 'It'} {cause}. Unlike in Node-RED, {effect}"
            if guarantees.is_confined and _CREATES_INSTANCE.search(str(plan.nodes[id].entry)):
                text += ". Other functions get its Maps, Sets and other instances as plain objects"
            yield _warning(plan.nodes[id], text, advice)


def _with_sharing(plan: Plan, islands: Islands, sharing: set[str]) -> Islands:
    """Add the nodes in Python whose messages may have shared objects, and their warnings."""
    warnings = list(islands.warnings)
    others = [
        n for id, n in plan.nodes.items() if id in sharing and _tab(plan, n) in islands.reasons
    ]
    text = "It sends copies. Unlike in Node-RED, they do not share changes with the context"
    advice = "Read current values from the context after it."
    copying = [n for n in others if _needs_originals(n) or _copies_buffers(plan, n, islands.hosted)]
    warnings += [_warning(node, text, advice) for node in copying]
    text = (
        "It runs in Python, which keeps its state. Unlike in Node-RED, its messages may pass or "
        "fall behind others from the same input, or see the context at a later time"
    )
    advice = "If that order matters, do its work in a function node."
    warnings += [_warning(node, text, advice) for node in _reordering(plan, islands, sharing)]
    text = "It gets a copy. Unlike in Node-RED, it does not change a message that a function keeps"
    advice = "To get the same result in both, send a clone of that message."
    warnings += [_warning(node, text, advice) for node in _changing_copies(plan, others)]
    holders = frozenset(node.id for node in others if _holds_objects(node))
    return replace(islands, warnings=tuple(warnings), refreshed=holders, sharing=frozenset(sharing))


def _changing_copies(plan: Plan, nodes: Collection[NodePlan]) -> Iterator[NodePlan]:
    """Yield the last nodes that change a message, if a function keeps and returns that message."""
    senders, python = _senders(plan), {node.id for node in nodes}
    replacing = {
        id
        for id, each in plan.nodes.items()
        if each.builtin_type == "function"
        and not _RETURNS_MESSAGE.search(str(each.entry.get("func")))
    }
    for node in nodes:
        is_last = python.issuperset(node.wires[0][:1] if node.wires else ())
        changes = node.builtin_type in ("exec", "file in", "http request", "mqtt out")
        before = _reach(senders, {node.id}, without=replacing) if changes and is_last else set()
        codes = [str(plan.nodes[id].entry.get("func")) for id in before]
        if any(_KEEPS_MESSAGE.search(code) and _RETURNS_MESSAGE.search(code) for code in codes):
            yield node


def _reordering(plan: Plan, islands: Islands, sharing: Collection[str]) -> Iterator[NodePlan]:
    """Yield the Python nodes whose round trip may change an order that is fixed in Node-RED."""
    nodes, senders = plan.nodes, _senders(plan)
    receivers = {id: [to for port in node.wires for to in port] for id, node in nodes.items()}
    timed = {
        id for id, n in nodes.items() if n.builtin_type == "delay" and not _may_send_at_once(n)
    }
    for id, node in nodes.items():
        if id in islands.hosted or not _may_send_at_once(node):
            continue
        before, after = _reach(senders, {id}), _reach(receivers, {id}) - {id}
        forks = [each for each in before - {id} if _sends_several(nodes[each])]
        is_last = node.builtin_type == "join" and node.entry.get("mode", "auto") == "auto"
        if is_last and [sum(map(len, nodes[each].wires)) for each in forks] == [1]:
            continue  # it sends when all other messages have reached it
        related = _reach(receivers, forks, without=timed - before)
        users = {each for each in related if _names_context(nodes[each].entry)}
        merges = any(len(senders[each] & related) > 1 for each in after)
        places = Counter(filter(None, (_destination(nodes[each]) for each in related)))
        merges = merges or any(places[_destination(nodes[each])] > 1 for each in after)
        has_race = len(users) > 1 and not users.isdisjoint(after)
        hosted = len(islands.hosted & related)
        if (hosted and (merges or has_race)) or (hosted > 1 and id in sharing):
            yield node


def _destination(node: NodePlan) -> str:
    """Return the connection or file in which an output's messages meet those of other outputs."""
    if node.builtin_type not in ("file", "mqtt out", "tcp out", "udp out", "websocket out"):
        return ""
    fields = ("type", "addr", "broker", "client", "filename", "host", "port", "server")
    return repr([node.entry.get(field) for field in fields])


def _may_send_at_once(node: NodePlan) -> bool:
    if node.builtin_type == "delay":
        return node.entry.get("pauseType") == "rate"
    if node.builtin_type == "trigger":
        return node.entry.get("op1type") != "nul"
    return is_holding(node) or (node.builtin_type == "switch" and _remembers(node.entry))


def _sends_several(node: NodePlan) -> bool:
    """Return whether a node may send more than one message for an input."""
    if sum(map(len, node.wires)) > 1 or node.builtin_type in ("batch", "sort"):
        return True
    if node.builtin_type == "function":
        return bool(_SENDS_SEVERAL.search(str(node.entry.get("func"))))
    return node.config is not None and bool(node.config.makes_parts())


def _senders(plan: Plan) -> dict[str, set[str]]:
    senders: dict[str, set[str]] = defaultdict(set)
    for node in plan.nodes.values():
        for port in node.wires:
            for id in port:
                senders[id].add(node.id)
    return senders


def _reach(
    neighbors: Mapping[str, Collection[str]], ids: Collection[str], without: Collection[str] = ()
) -> set[str]:
    """Return some nodes and all that they lead to."""
    reached, waiting = set(ids), list(ids)
    for id in waiting:
        waiting += (
            new := {to for to in neighbors.get(id, ()) if to not in reached and to not in without}
        )
        reached |= new
    return reached


def _needs_originals(node: NodePlan) -> bool:
    """Return whether a stateful core node needs the original objects instead of copies."""
    kind, entry = node.builtin_type, node.entry
    if kind == "join" and entry.get("mode", "auto") != "auto":
        only_passes = entry.get("mode") == "custom" and entry.get("build") != "merged"
    elif kind == "batch" and entry.get("mode", "count") == "count":
        only_passes = not _overlaps(entry)  # else it sends a message again
    else:
        only_passes = kind in HOLDING - {"csv"}
    is_exact = only_passes and not (sets_nested_property(entry) or may_keep_objects(entry))
    return kind in {*HOLDING, "switch"} and not is_exact


def _copies_buffers(plan: Plan, node: NodePlan, hosted: frozenset[str]) -> bool:
    """Return whether a node may copy a stored buffer, which even a clone shares in Node-RED.

    Only a whole message on a port's first wire gets its buffers back (``originals.js``).
    """
    kind = node.builtin_type
    is_flat = node.entry.get("mode") == "custom" and node.entry.get("build") in ("buffer", "string")
    first_copied = 0 if kind in ("join", "split") else 1
    receivers = {to for port in node.wires for to in port[first_copied:]}
    if kind not in HOLDING or is_flat or not receivers:
        return False
    wires = {id: [to for port in each.wires for to in port] for id, each in plan.nodes.items()}
    before = _reach(_senders(plan), {node.id})
    return (
        not hosted.isdisjoint(_reach(wires, receivers))
        and any(may_keep_objects(plan.nodes[id].entry) for id in before)
        and any(
            _USES_BUFFER.search(f"{each.entry.get('func')} {each.entry.get('initialize')}")
            for each in plan.nodes.values()
            if _tab(plan, each) == _tab(plan, node)
        )
    )


def is_holding(node: NodePlan) -> bool:
    """Return whether a node has state between messages; one that sorts arrays has none."""
    if node.builtin_type == "csv":
        entry = node.entry
        return bool(entry.get("hdrin")) or "once" in entry.values() or "mult" in entry.values()
    if node.builtin_type == "split":
        return bool(node.entry.get("stream"))
    return node.builtin_type in HOLDING and getattr(node.config, "targetType", "") != "msg"


def _holds_objects(node: NodePlan) -> bool:
    """Return whether Node-RED's version of a node holds the objects of a message, not a clone."""
    if node.builtin_type == "trigger":
        return node.entry.get("op2type") not in ("pay", "payl", "nul")
    return node.builtin_type in ("batch", "delay", "join", "sort") and not _is_queue(node.entry)


def _is_queue(delay: Entry) -> bool:
    return delay.get("pauseType") == "rate" and not delay.get("drop")


def _overlaps(entry: Entry) -> bool:
    is_counting = entry["type"] == "batch" and entry.get("mode", "count") == "count"
    return is_counting and entry.get("overlap") not in (None, "", 0, "0")


def sends_clones(entry: Entry) -> bool:
    """Return whether a node that may stay in Python sends clones of its inputs in Node-RED."""
    return entry["type"] in ("join", "split", "trigger") or _is_queue(entry) or _overlaps(entry)


def changes_in_place(entry: Entry) -> bool:
    """Return whether a node that may stay in Python sends its input itself in Node-RED."""
    is_stream = entry.get("format") in ("lines", "stream") or entry.get("useSpawn") in (
        True,
        "true",
    )
    return entry["type"] in _IN_PLACE and not is_stream


def _warning(node: NodePlan, text: str, advice: str) -> Problem:
    return Problem("warning", node.id, node.type, "", text, "", advice, "engine", node.name)


def find_islands(
    plan: Plan, guarantees: Guarantees, demand: Callable[[Entry], str] | None = None
) -> Islands:
    """Return the islands of a plan; ``demand`` is `NodeRedDemand.reason`."""
    guests = {id: node for id, node in plan.nodes.items() if Guest in type(node.config).__mro__}
    if not guests and not (demand and any(demand(node.entry) for node in plan.nodes.values())):
        return Islands()
    reasons: dict[str, str] = {}
    for node in guests.values():
        if not _is_config(node):
            reasons.setdefault(_tab(plan, node), f"It has the community node {_name(node)}.")
    if guarantees.is_confined:
        note = "Its other nodes run in Python, where the sandbox guards them."
        return Islands({id: f"{why} {note}" for id, why in reasons.items()}, frozenset(guests))
    able = _movable_nodes(plan, guarantees)
    for node in able.values():
        if demand is not None and (why := demand(node.entry)):
            for user in _users(plan, node):
                reasons.setdefault(_tab(plan, user), why)
    if not reasons and not guests:
        return Islands()
    for node in able.values():
        tab = _tab(plan, node)
        if tab not in reasons and uses_global(node.entry, in_subflow=node.container != tab):
            reasons[tab] = f"{_name(node)} shares the global context with nodes in Node-RED."
    _spread(plan, able | guests, reasons)
    moved = {
        id for id, node in able.items() if any(_tab(plan, n) in reasons for n in _users(plan, node))
    }
    return Islands(reasons, frozenset(guests.keys() | moved - _behind_python(plan, moved, guests)))


def _movable_nodes(plan: Plan, guarantees: Guarantees) -> dict[str, NodePlan]:
    """Return the nodes that can move to Node-RED's runtime with their tab, by ID."""
    steps = {
        node.entry.get("step")
        for node in plan.nodes.values()
        if node.config is not None and "step output" in node.config.spec.roles
    }
    able = {id: n for id, n in plan.nodes.items() if id not in steps and _can_move(n, guarantees)}
    starters = {id: n for id, n in plan.nodes.items() if n.type == "inject" and n.entry.get("once")}
    if len(starters) > 1 and not (guarantees.has_virtual_time or guarantees.is_deployed):
        able |= starters  # their delays must count from the same moment, and Node.js starts later
    return able


def _can_move(node: NodePlan, guarantees: Guarantees) -> bool:
    kind, entry = node.builtin_type, node.entry
    if node.id in guarantees.in_python:
        return False
    if node.forks and node.id in node.forks.switches:
        return False  # only the Python engine gives its copies their IDs
    has_settings = node.settings.wait or node.settings.retries
    if has_settings and (node.config is None or kind == "function" or kind in _SELF_CONTAINED):
        return False  # only the Python engine waits and retries
    if kind not in _CORE:
        return node.type.startswith(SUBFLOW_PREFIX)
    if guarantees.has_virtual_time and (kind == "inject" or kind in HOLDING):
        return False
    if kind == "function":
        is_plain = entry.get("language") in (None, "", "javascript") and not entry.get("sandbox")
        awaits_commits = any("replicated" in text for _, text in texts_in(entry))
        return is_plain and not awaits_commits and not guarantees.guards_code
    if kind == "inject":  # only an interval is frequent enough for its crossings to matter
        return bool(entry.get("repeat")) or _names_context(entry)
    if is_holding(node) or (kind == "switch" and _remembers(entry)):
        return not (guarantees.keeps_state or guarantees.is_deployed)
    if kind == "exec" and entry.get("quote") and entry.get("addpay", True):
        return False  # Node-RED would let the shell interpret the property
    if kind in FILE_TYPES:
        return not guarantees.has_folder
    return not (kind in _SUPERVISED and guarantees.is_deployed)


def _remembers(switch: Entry) -> bool:
    return bool(switch.get("repair")) or any(t in ("prev", "tail") for _, t in texts_in(switch))


def _spread(plan: Plan, nodes: Mapping[str, NodePlan], reasons: dict[str, str]) -> None:
    """Add the tabs that share something with an island."""
    has_callers = any(calls_by_name(node.entry) for node in nodes.values())
    sharers: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)
    for node in nodes.values():
        if _is_config(node):
            continue
        for shared in _shared(plan, node, has_callers=has_callers):
            sharers[shared][_tab(plan, node)] = None
    islands = list(reasons)
    for island in islands:
        around = plan.flow.containers.get(island)
        label = (around.entry.get("label") if around else "") or island
        for (_, what), tabs in sharers.items():
            if island not in tabs:
                continue
            for tab in [tab for tab in tabs if tab not in reasons]:
                reasons[tab] = f'It shares {what} with the tab "{label}", which runs in Node-RED.'
                islands.append(tab)


def _shared(plan: Plan, node: NodePlan, *, has_callers: bool) -> Iterator[tuple[str, str]]:
    """Yield the ID and description of each resource that a node may share with other tabs."""
    if node.type == "link in":
        yield node.id, "a link"
    if has_callers and (node.type == "link in" or calls_by_name(node.entry)):
        yield "", "link calls by name"
    if node.config is not None and node.config.spec.shares == "sockets":
        yield "", "TCP and UDP ports"
    for _, text in texts_in(node.entry):
        if (other := plan.nodes.get(text)) is None or other.config is None:
            continue
        if other.type == "link in":
            yield text, "a link"
        elif other.config.spec.config and other.config.spec.shares != "settings":
            yield text, _name(other)


def _behind_python(plan: Plan, moved: set[str], guests: Mapping[str, NodePlan]) -> set[str]:
    """Return the nodes fed only by Python nodes; they stay in Python to see exact values."""
    senders = _senders(plan)
    others = plan.nodes.keys() - moved - guests.keys()
    pass_objects_on = LISTENERS | HOLDING | FILE_TYPES | _SUPERVISED | {"inject", "switch"}
    python = {id for id in others if plan.nodes[id].type not in pass_objects_on}
    waiting = list(python)
    while waiting:
        for id in {id for port in plan.nodes[waiting.pop()].wires for id in port} - python:
            node = plan.nodes[id]
            is_free = node.config is None or node.builtin_type in _SELF_CONTAINED
            if is_free and senders[id] <= python and not _names_context(node.entry):
                python.add(id)
                waiting.append(id)
    return python


def _names_context(entry: Entry) -> bool:
    return any(_CONTEXT.search(text) for _, text in texts_in(entry))


def _users(plan: Plan, node: NodePlan) -> list[NodePlan]:
    """Return the nodes that use a config node; for any other node, the node itself."""
    if not _is_config(node):
        return [node]
    return [n for n in plan.nodes.values() if n is not node and node.id in n.entry.values()]


def _is_config(node: NodePlan) -> bool:
    return node.config is not None and node.config.spec.config


def _tab(plan: Plan, node: NodePlan) -> str:
    id = node.container
    while (around := plan.flow.containers.get(id)) is not None and around.parent is not None:
        id = around.parent
    return id


def _name(node: NodePlan) -> str:
    return name_and_type(node.label, node.type)
