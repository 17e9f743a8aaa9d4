"""Releases stale locks: restored context flags whose timer or call ended with the last process.

Node-RED's memory store ends together with the timers, so flows keep flags such as ``busy`` or
``started`` there. If only the flag is restored, the flow waits forever. A value is a *lock* if

* it is set before a wait and always reset after it, in the same node or further downstream, or
* it is set together with something endless, such as an interval.

The decision needs only the flow, so it also holds after a crash.
A value that could also be data is kept, and a warning names it.
"""

import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from glob import escape
from typing import Any, NamedTuple

from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.engine.state.context_store import NamedStore
from vgd_kernel.engine.state.contexts import GLOBAL, Contexts
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.errors import ExpressionError, VgdError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.toolkit.distribution.shared_state import calls_by_name, texts_in
from vgd_kernel.toolkit.js.context_writes import (
    COMPUTED,
    CONNECTING,
    ContextWrites,
    Place,
    Value,
    Wait,
    Write,
    constant,
)
from vgd_kernel.toolkit.js.kinds import ObjectValue
from vgd_kernel.toolkit.js.libraries import process_engine

_CALLERS = frozenset(
    {"delay", "exec", "file", "file in", "http request", "link call", "tcp request"}
)
"""The core nodes that wait, and whose messages a restart may drop."""

_REQUESTERS = frozenset(
    {"http request", "link call", "mqtt out", "tcp out", "udp out", "websocket out"}
)
"""The core nodes whose peer may reply through another node, which a stopped flow misses."""

_WAITS = re.compile(r"=>|\b(?:action|await|function|if|new|setInterval|setTimeout)\b")
_JSONATA_READ = re.compile(r"""\$(flow|global)Context\(\s*['"]([^'"]+)""")
_ENDED = "The restart ended anything that it had started"
_MAX_NAMES = 100


class Lock(NamedTuple):
    """The write that takes a lock, and the lock's value while it is taken and while it is free."""

    take: Write
    taken: Any
    free: Any = UNDEFINED

    def is_taken(self, value: Any) -> bool:
        if self.taken is COMPUTED:
            return isinstance(value, str | int | float) and bool(value) and value != self.free
        return type(value) is type(self.taken) and bool(value == self.taken)


def release_stale_locks(
    contexts: Contexts,
    nodes: Mapping[str, NodePlan],
    restarted: Iterable[str],
    holding: Collection[str],
) -> Iterator[tuple[str, str]]:
    """Release the locks of restarted nodes, and yield the node ID and text of each warning.

    ``holding`` has the nodes that still have messages, which may release a lock themselves.
    """
    stores = [s for s in contexts.stores.values() if s.backend is None and not s.writes_through]
    filters = {
        id: previous
        for id, node in nodes.items()
        if node.builtin_type in ("rbe", "switch")
        and (previous := contexts.states.get(id, {}).get("previous"))
    }
    gates = {
        id
        for id in contexts.states.keys() | contexts.logs.keys()
        if id in nodes and nodes[id].builtin_type in ("delay", "trigger")
    }
    if not (
        filters or gates or any(values for store in stores for values in store.last_known.values())
    ):
        return
    restarted = [id for id in restarted if id in nodes and _may_wait(nodes[id])]
    if not restarted:
        return
    flow = _Flow(contexts, nodes, holding)
    yield from flow.failures.items()
    starters = set(flow.starters_of(restarted))
    for id in (id for id in gates if id in starters or flow.follows_wait(id, restarted)):
        text = "The restart ended the timers and calls that its messages start, but kept its state"
        yield id, f"{text}. If it blocks the next message, send it msg.reset or do a Full deploy."
    for id in filters.keys() & starters:
        filters[id].clear()
        yield id, "The restart ended what its messages start, so the next message passes."
    yield from _release_in_stores(flow, stores, restarted)


def _release_in_stores(
    flow: _Flow, stores: Sequence[NamedStore], restarted: Iterable[str]
) -> Iterator[tuple[str, str]]:
    """Reset the context values that are only locks; warn of them and of those that may be."""
    results = {id: flow.locks_and_suspects(id) for id in restarted}
    takes = [lock.take for locks, _ in results.values() for lock in locks]
    known: list[Lock] = []
    for id, (locks, _) in results.items():
        released: list[Sequence[Any]] = []
        for lock in (lock for lock in locks if flow.is_only_a_lock(lock, takes)):
            known.append(lock)
            released += (path for store in stores for path in _release(store, lock, flow.writes))
        if released:
            text = f"{_ENDED}, so these context values were reset"
            yield id, f"{text}: {_names(released)}."
    for id, (_, suspects) in results.items():
        kept = [
            path
            for suspect in suspects
            for store in stores
            for path, value in _matches(store.values, suspect.place)
            if suspect.place not in flow.held and _may_be_taken(suspect, value, known)
        ]
        if kept:
            text = f"{_ENDED}, but kept these context values"
            advice = (
                "If the flow waits for one of them to change, reset it in On Start. For a "
                "deployment, you can also run `vgd start NAME --clear-context KEY`."
            )
            yield id, f"{text}: {_names(kept)}. {advice}"


def _may_be_taken(write: Write, value: Any, released: Iterable[Lock]) -> bool:
    """Return whether a value may come from a write, unless it is a free lock or contains one."""
    for lock in (each for each in released if each.take.place[: len(write.place)] == write.place):
        if lock.take.place != write.place or value == lock.free:
            return False
    if write.value.constant is COMPUTED:
        return bool(value) or (write.value.step < 0 and not write.after)
    return bool(value == write.value.constant and (value or not write.after))


def _names(paths: Iterable[Sequence[Any]]) -> str:
    return listed_names({repr(".".join(map(str, path[1:]))) for path in paths})


def listed_names(names: Collection[str]) -> str:
    more = f" and {len(names) - _MAX_NAMES:,} more" if len(names) > _MAX_NAMES else ""
    return ", ".join(sorted(names)[:_MAX_NAMES]) + more


def _entries(value: Any) -> Iterable[Sequence[Any]]:
    if isinstance(value, ObjectValue) and value.kind in ("map", "set"):
        return value.held if value.kind == "map" else [(item, True) for item in value.held]
    if isinstance(value, list):
        return enumerate(value)
    return value.items() if isinstance(value, dict) else ()


def _matches(value: Any, place: Place) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """Yield the path and value of each part of a value that matches a place."""
    if not place:
        yield (), value
        return
    for key, part in _entries(value):
        if fnmatchcase(str(key), place[0]):
            yield from (((key, *path), each) for path, each in _matches(part, place[1:]))


def _release(store: NamedStore, lock: Lock, writes: Iterable[Write]) -> Iterator[Sequence[Any]]:
    """Leave out a lock's keys, or reset it inside their values. Yield the paths that changed."""
    place = lock.take.place
    others = {w.place[1] for w in writes if w.place[0] == place[0] and "*" not in w.place[1]}
    for (scope, key), _ in list(_matches(store.values, place[:2])):
        if "*" in place[1] and escape(str(key)) in others:
            continue
        store.reload(scope, [key])
        value = store.exact(scope, key)
        paths = [path for path, part in _matches(value, place[2:]) if lock.is_taken(part)]
        if paths and place[2:]:
            for _, owner in _matches(value, place[2:-1]):
                _reset_entries(owner, lock)
        if paths:
            store.put(scope, key, value if place[2:] else UNDEFINED)
            yield from ((scope, key, *path) for path in paths)


def _reset_entries(owner: Any, lock: Lock) -> None:
    def is_stale(key: Any, value: Any) -> bool:
        return fnmatchcase(str(key), lock.take.place[-1]) and lock.is_taken(value)

    if isinstance(owner, ObjectValue) and owner.kind in ("map", "set"):
        pairs = zip(owner.held, _entries(owner), strict=True)
        owner.held = [item for item, entry in pairs if not is_stale(*entry)]
        return
    for key in [key for key, value in _entries(owner) if is_stale(key, value)]:
        if lock.free is UNDEFINED and isinstance(owner, dict):
            del owner[key]
        else:
            owner[key] = lock.free


def neighbors(nodes: Mapping[str, NodePlan]) -> tuple[dict[str, list[str]], dict[str, list[str]]]:
    """Return the receivers and the senders of each node, through wires and links."""
    receivers, senders = {}, {id: list[str]() for id in nodes}
    for id, node in nodes.items():
        links = node.entry.get("links") if node.builtin_type == "link out" else None
        ports = [links] if isinstance(links, list) else node.wires
        receivers[id] = [to for port in ports for to in map(str, port) if to in nodes]
        for receiver in receivers[id]:
            senders[receiver].append(id)
    return receivers, senders


def call_targets(nodes: Mapping[str, NodePlan], id: str) -> list[str]:
    """Return the *link in* nodes that a *link call* may send to."""
    entry = nodes[id].entry
    return [
        each
        for each, other in nodes.items()
        if other.builtin_type == "link in"
        and (calls_by_name(entry) or each in (entry.get("links") or ()))
    ]


class _Flow:
    """The context writes of all nodes, and the wires between them.

    Attributes:
        held: The locks found so far that a restored message will release.
        failures: A warning for each node whose code could not be examined.
    """

    def __init__(
        self, contexts: Contexts, nodes: Mapping[str, NodePlan], holding: Collection[str]
    ) -> None:
        self._contexts, self._nodes = contexts, nodes
        self.held: set[Place] = set()
        self.failures: dict[str, str] = {}
        self._codes = {id: self._examine(node, "func") for id, node in nodes.items()}
        self._starts = {id: self._examine(node, "initialize") for id, node in nodes.items()}
        self.writes = [write for code in self._codes.values() for write in code.writes]
        self._receivers, self._senders = neighbors(nodes)
        callers = {id: list(senders) for id, senders in self._senders.items()}
        for id in (id for id, node in nodes.items() if node.builtin_type == "link call"):
            for target in call_targets(nodes, id):
                callers[target].append(id)
        self._awaiting = {
            sender
            for id in nodes.keys() & holding
            for sender in reachable([id], callers.__getitem__)[1:]
        }
        self._resumed = {
            place
            for code in self._starts.values()
            for place in code.reads.difference(w.place for w in code.writes if not w.after)
        }

    def _examine(self, node: NodePlan, field: str) -> ContextWrites:
        own = self._contexts.node_scope(node.id, node.container)
        scopes = {"context": own, "flow": node.container, "global": GLOBAL}
        container = self._contexts.flow.containers.get(node.container)
        scopes["$parent"] = (container.parent if container else None) or GLOBAL
        if _is_script(node) and (source := node.entry.get(field)):
            try:
                if node.entry.get("language") == "typescript":
                    source = _call_library("typescript", source)
                return ContextWrites(scopes, _call_library("syntax", source))
            except (VgdError, RecursionError) as error:
                self.failures[node.id] = (
                    f"Its code could not be checked for locks that outlived the restart: {error}. "
                    "If it keeps any in a context, reset them in On Start."
                )
        return _core_writes(node, scopes) if field == "func" else ContextWrites(scopes)

    def starters_of(self, ids: Iterable[str]) -> list[str]:
        """Return the nodes whose messages may start something endless in one of some nodes."""
        endless = (id for id in ids if any(wait.is_endless for wait in self._codes[id].waits))
        return reachable(endless, self._senders.__getitem__)

    def follows_wait(self, id: str, restarted: Collection[str]) -> bool:
        """Return whether a node's message may return to it, as a reset, through an ended wait."""
        upstream = reachable([id], self._senders.__getitem__)
        loop = set(reachable([id], self._receivers.__getitem__)[1:]).intersection(upstream)
        return any(self._codes[each].waits for each in loop.intersection(restarted))

    def locks_and_suspects(self, id: str) -> tuple[list[Lock], list[Write]]:
        """Return the locks that depend on a node's waits, and all writes that may take one."""
        code, start = self._codes[id], self._starts[id]
        locks, suspects = list[Lock](), self._setup_guards(id) + self._reply_guards(id)
        if not (code.waits or start.waits):
            return locks, suspects
        upstream = reachable(self._senders[id], self._senders.__getitem__)
        downstream = reachable(self._receivers[id], self._receivers.__getitem__)
        for wait in start.waits:
            locks += (lock for lock in _local_locks(start, wait) if lock.take.place in _tests(wait))
            suspects += self._start_suspects(id, wait)
        for wait in code.waits:
            locks += _local_locks(code, wait)
            locks += self._shared_locks(id, wait, upstream)
        if code.waits:
            suspects += self._message_suspects(id, upstream, downstream)
            suspects += self._writes_through_messages([id, *upstream], [id, *downstream])
        reset = {write.place for write in start.writes if not write.branches and not write.after}
        locks = [each for lock in locks for each in self._with_free_value(lock)]
        return locks, [write for write in suspects if write.place not in reset]

    def _start_suspects(self, id: str, wait: Wait) -> list[Write]:
        """Return the writes that may take a lock for a wait in a node's On Start code."""
        code, start = self._codes[id], self._starts[id]
        before = [write for write in start.writes if wait not in write.after]
        undone = {w.place for w in start.writes if wait in w.after and not wait.is_endless}
        return _related(before, _tests(wait) | undone) + _related(code.writes, _tests(wait))

    def _message_suspects(
        self, id: str, upstream: Sequence[str], downstream: Sequence[str]
    ) -> list[Write]:
        """Return the writes that may take a lock for the waits that a node's messages start."""
        code = self._codes[id]
        tested = {place for each in upstream for place in self._codes[each].reads}
        earlier, later = self._writes_by(upstream), self._writes_by(downstream)
        wired = reachable([id, *upstream], self._receivers.__getitem__)
        beside = self._writes_by(each for each in wired if each != id)
        others = self._codes.keys() - {id, *downstream}
        markers = [write for write in self._writes_by(others) if _may_mark(write)]
        suspects: list[Write] = []
        for wait in code.waits:
            before = [write for write in (*earlier, *code.writes) if wait not in write.after]
            own = [write for write in code.writes if wait in write.after]
            guards = _tests(wait) | tested
            if not wait.is_endless:
                guards = {p for p in _tests(wait) if len(_related(self.writes, [p])) > 1}
            suspects += _related(before + markers, {write.place for write in own + later})
            suspects += _related(before + beside if wait.is_endless else before, guards)
            suspects += _related(own + [w for w in later if w.value.constant], _tests(wait))
        return suspects

    def _writes_by(self, ids: Iterable[str]) -> list[Write]:
        return [write for id in ids for write in self._codes[id].writes]

    def _with_free_value(self, lock: Lock) -> list[Lock]:
        """Complete a lock inside an object; return none if its free value is ambiguous.

        The object is restored, so the code does not create it again with its initial properties.
        """
        if lock.free is not UNDEFINED or not (place := lock.take.place)[2:]:
            return [lock]
        codes = [*self._codes.values(), *self._starts.values()]
        initial = [write for code in codes for write in code.defaults]
        written = [write for code in codes for write in code.writes]
        compared = [write for code in codes for write in code.comparisons]
        for writes in (initial, written, compared):
            values = {write.value.constant for write in writes if write.place == place}
            if values := values - {lock.taken}:
                free = values.pop()
                return [] if values or free is COMPUTED else [lock._replace(free=free)]
        return [lock]

    def _stop_flags(self, id: str) -> list[Write]:
        """Return the constants that On Stop sets and On Start does not set again."""
        reset = {write.place for write in self._starts[id].writes if not write.branches}
        writes = self._examine(self._nodes[id], "finalize").writes
        flags = (write for write in writes if write.value.constant not in (COMPUTED, None))
        return [write for write in flags if write.place not in reset]

    def _setup_guards(self, id: str) -> list[Write]:
        """Return the writes that keep a node from running its one-time setup again."""
        guards = self._stop_flags(id)
        for code in (self._codes[id], self._starts[id]):
            for write in (each for each in code.writes if each.place in _tests(each)):
                others = (w for w in self.writes if w.place == write.place and w is not write)
                is_flag = write.value.constant is True and "*" not in "".join(write.place)
                if write.place in code.setups or (is_flag and not any(others)):
                    guards.append(Write(write.place, Value()))
        return guards

    def _reply_guards(self, id: str) -> list[Write]:
        """Return the tested writes around a request that a node on another path may reset."""
        if self._nodes[id].builtin_type not in _REQUESTERS:
            return []
        upstream = reachable([id], self._senders.__getitem__)
        wired = reachable(upstream, self._receivers.__getitem__)
        resets = {w.place for each in self._codes.keys() - wired for w in self._codes[each].writes}
        takes = (write for each in wired for write in self._tested_writes(each))
        return _related(
            (w for w in takes if w.branches or w.value.constant is not COMPUTED), resets
        )

    def _writes_through_messages(self, senders: Iterable[str], users: Iterable[str]) -> list[Write]:
        """Return the writes that may reach a context value through a message that has it."""
        names = {name for id in users for name in self._codes[id].assigned}
        places = {place for id in senders for place in self._codes[id].passed}
        return [Write((*place, name), Value()) for place in places for name in names]

    def _shared_locks(self, id: str, wait: Wait, upstream: Sequence[str]) -> Iterator[Lock]:
        """Yield the locks that one node takes, and another one holds or releases."""
        code = self._codes[id]
        releases = [w for w in code.writes if wait in w.after and w.branches == wait.branches]
        for each in reachable(self._receivers[id], self._certain_receivers):
            is_loop = each in upstream  # a queue's worker releases its lock after the last item
            releases += (w for w in self._codes[each].writes if is_loop or not w.branches)
        for taker in dict.fromkeys((id, *upstream)):
            for take in self._tested_writes(taker):
                if taker == id and take.branches != wait.branches[: len(take.branches)]:
                    continue
                if not (wait.is_endless or taker in self._awaiting):
                    yield from _released(take, releases)
                elif not wait.is_endless:
                    self.held.update(lock.take.place for lock in _released(take, releases))
                elif taker != id and take.value.constant is True:
                    yield from () if _tests(wait) else [Lock(take, True)]
        if not wait.is_endless or wait.branches:
            return
        for gate in self._senders[id]:
            siblings = (to for port in self._nodes[gate].wires if id in port for to in port)
            for each in self._codes.keys() & {*siblings, *self._certain_receivers(id)}:
                flags = _related(self._codes[each].writes, self._codes[gate].reads)
                yield from (
                    Lock(w, True) for w in flags if w.value.constant is True and not w.branches
                )

    def _tested_writes(self, id: str) -> list[Write]:
        """Return a node's writes that follow a test of their value, in it or directly before it."""
        tested = {place for each in (id, *self._senders[id]) for place in self._codes[each].reads}
        return [
            write
            for write in self._codes[id].writes
            if not write.after and write.place in (_tests(write) if write.branches else tested)
        ]

    def _certain_receivers(self, id: str) -> list[str]:
        """Return a node's receivers, unless it chooses between them."""
        node = self._nodes[id]
        is_choice = node.builtin_type == "switch" or (_is_script(node) and len(node.wires) > 1)
        return [] if is_choice else self._receivers[id]

    def _initializes_a_total(self, take: Write) -> bool:
        """Return whether a one-time flag also guards the first value of what messages add up."""
        if not take.branches or any(w.place == take.place and w != take for w in self.writes):
            return False
        totals = {w.place for w in self.writes if w.place in w.value.reads and not w.after}
        return any(
            write.branches == take.branches and write.place in totals and not write.value.reads
            for code in (*self._codes.values(), *self._starts.values())
            for write in code.writes
            if not write.after
        )

    def is_only_a_lock(self, lock: Lock, takes: Collection[Write]) -> bool:
        """Return whether no other code sets a lock to its value, or resumes from it at startup."""
        place = lock.take.place
        if place in self._resumed or self._initializes_a_total(lock.take):
            return False
        if any(_recovers_from(code, lock) for code in self._starts.values()):
            return False
        return not any(
            write.place == place
            and not (write.after or write.value.step < 0 or write in takes)
            and (write.value.constant is COMPUTED or lock.is_taken(write.value.constant))
            for write in self.writes
        )


def _recovers_from(start: ContextWrites, lock: Lock) -> bool:
    """Return whether On Start looks for a taken lock and frees it, as after closing a valve."""
    compared, written = (
        [w.value.constant for w in writes if w.place == lock.take.place and not w.after]
        for writes in (start.comparisons, start.writes)
    )
    is_tested = lock.take.place in start.flags or any(map(lock.is_taken, compared))
    return (
        is_tested and bool(written) and not any(x is COMPUTED or lock.is_taken(x) for x in written)
    )


def _tests(wait: Wait | Write) -> set[Place]:
    return {place for branch in wait.branches for place in branch.reads}


def _may_mark(write: Write) -> bool:
    return write.value.constant is not COMPUTED or bool(write.value.step)


def _related(writes: Iterable[Write], places: Collection[Place]) -> list[Write]:
    """Return the writes to one of some places, to a part of one, or to a value that has one."""
    return [w for w in writes if any(w.place[: len(p)] == p[: len(w.place)] for p in places)]


def _local_locks(code: ContextWrites, wait: Wait) -> Iterator[Lock]:
    """Yield the locks that a piece of code takes on its way to a wait."""
    for take in code.writes:
        if wait in take.after or take.branches != wait.branches[: len(take.branches)]:
            continue
        writes = [write for write in code.writes if write.place == take.place]
        later = [write for write in writes if wait in write.after]
        if not wait.is_endless:
            yield from _released(take, [each for each in later if each.branches == take.branches])
            continue
        taken, is_together = take.value.constant, take.branches == wait.branches
        is_tested = take.place in _tests(take) and take.place not in take.value.reads
        if (is_tested and (is_together or taken is not COMPUTED)) or (
            is_together and taken is True
        ):
            others = [w.value.constant for w in writes if w.value.constant not in (taken, COMPUTED)]
            if any(write.value.step for write in later):
                yield Lock(take, COMPUTED, 0)  # a countdown
            elif not take.value.is_input:  # a first reading, which nothing else would reset
                yield Lock(take, taken, *others[:1])


def _released(take: Write, later: Iterable[Write]) -> Iterator[Lock]:
    """Yield the lock of a write, if the last of the writes that always follow undoes it."""
    values = [write.value for write in later if write.place == take.place and write is not take]
    if not values:
        return
    taken, free = take.value.constant, values[-1].constant
    if (take.value.step, values[-1].step) == (1, -1):
        yield Lock(take, COMPUTED, 0)  # a semaphore
    elif free is not COMPUTED and taken != free:
        is_marker = take.place in _tests(take) and take.place not in take.value.reads
        if taken is not COMPUTED or is_marker:
            yield Lock(take, taken, free)


def _is_script(node: NodePlan) -> bool:
    return node.builtin_type == "function" and node.entry.get("language") != "python"


def _may_wait(node: NodePlan) -> bool:
    """Return whether a node is worth parsing the flow's code for."""
    source = f"{node.entry.get('func')} {node.entry.get('initialize')}" if _is_script(node) else ""
    source += str(node.entry.get("rules", ""))
    sets_at_stop = "set" in str(node.entry.get("finalize"))
    is_core_wait = node.builtin_type in _CALLERS or node.builtin_type in _REQUESTERS
    return is_core_wait or sets_at_stop or bool(_WAITS.search(source))


def _call_library(name: str, source: str) -> Any:
    call = process_engine(JavaScriptFactory).library(name)
    succeeded, result = json.loads(call(json.dumps([source]).encode()))
    if not succeeded:
        raise ExpressionError(result)
    return result


def _core_writes(node: NodePlan, scopes: Mapping[str, str]) -> ContextWrites:
    """Return the waits of a caller, the test of a switch node, or the writes of a change node."""
    result, entry = ContextWrites(scopes), node.entry

    def place(scope: str, path: Any) -> Place:
        return result.locate((escape(scopes[scope]),), escape(str(path)))

    for _, text in texts_in(entry):
        result.reads.update(place(*each) for each in _JSONATA_READ.findall(text))
    if node.builtin_type in _CALLERS:
        result.waits.append(Wait())
    elif node.builtin_type == "switch":
        inputs = [(entry.get("propertyType"), entry.get("property"))]
        inputs += [(rule.get("vt"), rule.get("v")) for rule in entry.get("rules") or ()]
        result.reads.update(place(str(scope), path) for scope, path in inputs if scope in scopes)
    elif node.builtin_type == "change":
        for rule in entry.get("rules") or ():
            if rule.get("pt") in scopes:
                result.writes.append(Write(place(rule["pt"], rule.get("p")), _value_of(rule)))
            elif rule.get("p") == "action" and rule.get("to") in CONNECTING:
                result.waits.append(Wait(is_endless=True))
            elif rule.get("tot") in scopes:
                result.passed.add(place(rule["tot"], rule.get("to")))
                result.reads |= result.passed
            else:
                result.assigned.update(str(rule.get("p")).split(".")[1:])
    return result


def _value_of(rule: Mapping[str, Any]) -> Value:
    match rule.get("t"), rule.get("tot"), str(rule.get("to")):
        case "delete", _, _:
            return constant(UNDEFINED)
        case "set", "bool", text:
            return constant(text.lower() == "true")
        case "set", "num", text if text.isdecimal():
            return constant(int(text))
        case "set", "str", text:
            return constant(text)
    return Value()
