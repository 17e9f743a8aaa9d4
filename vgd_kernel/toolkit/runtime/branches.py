"""Finds the branches that lead to a node, and merges the messages that arrive on them.

A *branch* is one way by which a message reaches a node. Wires that merge in an ordinary node remain
separate branches, because that node passes on each message. A node that combines its inputs or
waits for them begins a single branch.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.message import COPY_ID, READ_FROM, RUN_IDS, SENDER, Message
from vgd_kernel.model.node import Node
from vgd_kernel.toolkit.runtime.platform_context import UpstreamNode

Upstream = Mapping[str, UpstreamNode]

Combines = Callable[[Upstream, str], bool]
"""Returns whether a node sends one message for those of all its wires."""

START = ""
"""The trigger that first steps share with the sources that send when the flow starts."""

_NOT_COMPARED = frozenset({"payload", "_msgid", COPY_ID, SENDER})
"""A step that ignores its message replaces the payload, and the rest only identifies a message."""

_STEP_NOTES: Mapping[str, type] = {READ_FROM: str, "warnings": list, "sql": dict}
"""The properties in which steps describe their own work, with the types that they give them."""


@dataclass(frozen=True, slots=True)
class Branch:
    """One way by which a message reaches a step.

    Attributes:
        sender: The node whose wire ends at the step.
        last: Its last node before it merges with another branch; ``sender`` if it does not.
        step: The step whose message it carries, if any.
        nodes: ``sender`` and all nodes that lead to it.
        roots: The nodes at which it begins.
        triggers: The IDs of the sources that start it, or `START`.
        id_sources: Its nodes that give messages an ID that the other branches do not have.
        listens: A trigger listens for events, such as requests.
        is_batch_work: It has a step or a table node, and a job starts it along with the others.
        always_sends: Unless a node fails, it sends a message whenever it is started.
    """

    sender: str
    last: str
    step: str
    nodes: frozenset[str]
    roots: frozenset[str]
    triggers: frozenset[str]
    id_sources: frozenset[str]
    listens: bool
    is_batch_work: bool
    always_sends: bool

    def may_accompany(self, other: Branch) -> bool:
        """Return whether one event can start both branches."""
        return bool(self.triggers & other.triggers) or (self.is_batch_work and other.is_batch_work)

    def must_accompany(self, other: Branch) -> bool:
        """Return whether this branch sends a message whenever the other one does."""
        return self.always_sends and self.triggers >= other.triggers


def branches_of(upstream: Upstream, id: str, combines: Combines) -> list[Branch]:
    """Return the branches that lead to a step, except loops that begin at the step itself."""
    senders = [sender for sender in upstream[id].senders if id not in leading_to(upstream, sender)]
    return [
        _branch(upstream, sender, last, first)
        for sender in senders
        for last, first in _chains(upstream, sender, combines, set())
    ]


def are_dependencies(upstream: Upstream, branches: Sequence[Branch]) -> bool:
    """Return whether a branch writes or runs code after the fork, as a load before a model does."""
    if not branches:
        return False
    from vgd_kernel.toolkit.runtime.repetition import writes_or_runs_code  # few flows need it

    ancestors = [leading_to(upstream, branch.last) - {branch.last} for branch in branches]
    before_fork = frozenset.intersection(*ancestors)
    configs = (upstream[id].config for branch in branches for id in branch.nodes - before_fork)
    return any(config is not None and writes_or_runs_code(config) for config in configs)


def waits_for_branches(
    setting: bool | None, config: Node | None, *, in_batch: bool, follows_step: Callable[[], bool]
) -> bool:
    """Return whether a node waits for all its branches, by its setting or else by its type."""
    if setting is not None:
        return bool(setting)
    if config is None or not config.ignores_message():
        return False
    return in_batch or (config.waits_after_steps and follows_step())


def is_step(node: UpstreamNode) -> bool:
    return node.config is not None and node.config.spec.step


def _chains(
    upstream: Upstream, last: str, combines: Combines, seen: set[str]
) -> Iterator[tuple[str, str]]:
    """Yield the last and first node of each unbranched chain whose messages a node passes on."""
    first, chain = last, set[str]()
    while not combines(upstream, first) and first not in chain:
        chain.add(first)
        senders = upstream[first].senders
        if len(senders) == 1:
            first = senders[0]
        elif senders and first not in seen:
            seen.add(first)
            for sender in senders:
                yield from _chains(upstream, sender, combines, seen)
            return
    yield last, first


def _branch(upstream: Upstream, sender: str, last: str, first: str) -> Branch:
    nodes, own = leading_to(upstream, sender), leading_to(upstream, last)
    configs = {id: config for id in own if (config := upstream[id].config) is not None}
    roots = {id for id in own if not upstream[id].senders}
    sources = {id: configs[id] for id in roots if id in configs}
    # a form's message begins a batch, as a first step's does
    forms = {id for id, node in sources.items() if "starts batches" in node.spec.roles}
    first_steps = {id for id in sources if upstream[id].is_first_step} | forms
    at_start = {id for id, node in sources.items() if node.fires_on() == "start"}
    others = (node for id, node in sources.items() if id not in forms)
    listens = any(node.listens_or_repeats() and builtin_type(node) != "inject" for node in others)
    has_steps = any(node.spec.step or node.spec.is_table_step for node in configs.values())
    return Branch(
        sender,
        last,
        step=first if is_step(upstream[first]) else "",
        nodes=nodes,
        roots=frozenset(roots),
        triggers=frozenset(START if id in first_steps | at_start else id for id in roots),
        id_sources=frozenset(
            {id for id, node in configs.items() if node.spec.regroups_messages}
            | {id for id, node in sources.items() if id in at_start or _has_own_ids(node)}
        ),
        listens=listens,
        is_batch_work=has_steps and not listens,
        always_sends=all(_always_sends(upstream[id]) for id in nodes),
    )


def leading_to(upstream: Upstream, id: str) -> frozenset[str]:
    """Return a node and all nodes before it."""
    return frozenset(reachable([id], lambda each: upstream[each].senders))


def _has_own_ids(source: Node) -> bool:
    """Return whether a job cannot choose the ID of the messages on a source's branch."""
    if builtin_type(source) == "inject":
        return bool(getattr(source, "once", False))
    return declares(type(source), "is_silent") and source.is_silent


def _always_sends(node: UpstreamNode) -> bool:
    config = node.config
    # nothing shows whether a community node is still working, so its message is always awaited
    if config is None or not node.senders or isinstance(config, Guest):
        return True
    spec = config.spec
    return spec.step or spec.passes_through or spec.forwards or spec.is_table_step


def group_by_properties(msgs: Iterable[Message]) -> list[list[Message]]:
    """Group the messages that differ only in their payload and in the notes of steps."""
    groups: list[list[Message]] = []
    for msg in msgs:
        for group in groups:
            if _have_equal_properties(group[0], msg):
                group.append(msg)
                break
        else:
            groups.append([msg])
    return groups


def _have_equal_properties(one: Message, other: Message) -> bool:
    one, other = _own_properties(one), _own_properties(other)
    return all(_are_equal(one.get(key), other.get(key)) for key in one.keys() | other.keys())


def _own_properties(msg: Message) -> Message:
    """Return the properties by which a branch asks for a result of its own."""
    properties = {key: value for key, value in msg.items() if key not in _NOT_COMPARED}
    if msg.get("filename") == msg.get(READ_FROM):
        properties.pop("filename", None)
    for key, kind in _STEP_NOTES.items():
        if isinstance(msg.get(key), kind):
            del properties[key]
    return properties


def _are_equal(one: object, other: object) -> bool:
    try:
        if equals := getattr(one, "equals", None):  # a table
            return bool(equals(other))
        return one is other or bool(one == other)
    except TypeError, ValueError:  # arrays have no truth value, and no message may be lost
        return False


def merge_messages(msgs: Iterable[Message]) -> Message:
    """Merge messages: later properties win, and steps and object payloads are combined."""
    merged: Message = {}
    for msg in msgs:
        both = {
            key: {**merged[key], **msg[key]}
            for key in ("steps", RUN_IDS, "payload")
            if isinstance(merged.get(key), dict) and isinstance(msg.get(key), dict)
        }
        merged |= msg | both
    return merged
