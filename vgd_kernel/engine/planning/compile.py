"""Compiles a flow document into a plan (nodes, configs, wires), or patches an existing plan.

Compilation is pure and starts nothing. Invalid nodes are left out of the plan and reported.

Two analyses of a plan are here too: its sandbox policy, and the nodes that only read messages.
"""

from collections.abc import Collection, Container, Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING, Any, cast

import msgspec

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.planning.batch_steps import BatchSteps, batch_steps
from vgd_kernel.engine.planning.environment import Environment
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.catalog.labels import reported_name
from vgd_kernel.model.catalog.traits import Traits, declares
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.checks.ignored_fields import ignored_fields
from vgd_kernel.model.checks.secrets import conceal_in_code
from vgd_kernel.model.checks.step_settings import step_problems
from vgd_kernel.model.checks.validation import missing_target, unknown_type
from vgd_kernel.model.document.expand import STATUS_TYPE, SUBFLOW_PREFIX, Expanded, expand
from vgd_kernel.model.document.first_steps import first_steps
from vgd_kernel.model.document.forks import Forks, find_forks, needs_copy_ids
from vgd_kernel.model.document.graphs import cut_graphs
from vgd_kernel.model.document.queue_limits import check_limits
from vgd_kernel.model.document.step_settings import NO_SETTINGS, StepSettings, step_settings
from vgd_kernel.model.document.wiring import in_input_order, reachable, wires_of
from vgd_kernel.model.errors import NodeConfigError, Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.node import DOCUMENT_FIELDS, Node
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE, TRUSTED, Policy
from vgd_kernel.toolkit.security.literal_secrets import conceal_literals

if TYPE_CHECKING:
    from vgd_kernel.model.document.loops import Loop


@dataclass(frozen=True, slots=True)
class NodePlan:
    """One node that will run.

    Attributes:
        entry: Its entry, with environment variables substituted.
        config: Its parsed config; None for nodes that the engine runs itself (subflow instances).
        wires: For each output port, the IDs of the connected nodes that are in the plan.
        dead_ends: Like ``wires``, for connected nodes that were left out because of an error; empty
            if there are none.
        settings: Its settings for waiting for all inputs, and for retries.
        may_wait: The engine may hold its messages until all its branches have sent.
        forks: The forks of the flow at which copies get IDs, if there are any.
        loop: The ID of the node that runs it for each item, if it is in the body of a loop.
    """

    entry: Entry
    config: Node | None
    wires: tuple[tuple[str, ...], ...]
    dead_ends: tuple[tuple[str, ...], ...] = ()
    settings: StepSettings = NO_SETTINGS
    may_wait: bool = False
    forks: Forks | None = None
    loop: str = ""

    @property
    def id(self) -> str:
        return str(self.entry["id"])

    @property
    def type(self) -> str:
        return str(self.entry["type"])

    @property
    def traits(self) -> Traits:
        """The traits of its config, or the defaults if it has none."""
        return Traits() if self.config is None else self.config

    @property
    def builtin_type(self) -> str:
        """The unqualified type name if the type is built in; otherwise empty."""
        return builtin_type(self.config)

    @property
    def name(self) -> str:
        return str(self.entry.get("name") or "")

    @property
    def label(self) -> str:
        """Its name in errors and logs."""
        cls = None if self.config is None else type(self.config)
        return self.name or reported_name(self.entry, cls)

    @property
    def container(self) -> str:
        """The ID of its tab or subflow instance; empty for global config nodes."""
        return str(self.entry.get("z") or "")

    @property
    def group(self) -> str:
        """The ID of its innermost group, or an empty string."""
        return str(self.entry.get("g") or "")


def inputs_by_node(nodes: Mapping[str, NodePlan]) -> dict[str, list[tuple[str, str]]]:
    """Return the ID and name of the sender of each wire into each node, in input order."""
    senders: dict[str, list[str]] = {}
    for node in nodes.values():
        for port in node.wires:
            for receiver in dict.fromkeys(port):
                senders.setdefault(receiver, []).append(node.id)
    entries = {id: node.entry for id, node in nodes.items()}
    inputs = {}
    for id, unsorted in senders.items():
        ordered = in_input_order(unsorted, entries, entries.get(id, {}).get("order"))
        inputs[id] = [(sender, nodes[sender].name) for sender in ordered]
    return inputs


@dataclass(frozen=True)
class Plan:
    """A compiled flow document.

    Attributes:
        nodes: The nodes by ID, in start order.
        flow: The document with subflows expanded.
        environment: The environment variables of its nodes.
        problems: All problems, including the reasons why nodes were left out.
        findings: The problems in the configs of individual nodes, by node ID.
        document: The source document.
        has_guests: The plan includes community nodes.
        needs_copy_ids: A node of this or another partition writes exactly once, so the copies of
            a message need their own IDs.
    """

    nodes: dict[str, NodePlan]
    flow: Expanded
    environment: Environment
    problems: tuple[Problem, ...]
    findings: Mapping[str, tuple[Problem, ...]]
    document: FlowDocument
    has_guests: bool
    needs_copy_ids: bool = False

    @cached_property
    def matches_ids(self) -> bool:
        """Whether a node recognizes the branches of a message by its ID."""
        return any(
            node.settings.wait or (node.config and node.config.matches_ids)
            for node in self.nodes.values()
        )

    @cached_property
    def senders(self) -> Mapping[str, list[str]]:
        """The IDs of the entries that are wired to each node, whether they run or not."""
        senders: dict[str, list[str]] = {}
        for sender, entry in self.flow.nodes.items():
            for target in dict.fromkeys(target for _, target in wires_of(entry)):
                senders.setdefault(target, []).append(sender)
        return senders

    @cached_property
    def inputs(self) -> Mapping[str, list[tuple[str, str]]]:
        """The result of `inputs_by_node` for the nodes that run."""
        return inputs_by_node(self.nodes)

    @cached_property
    def first_steps(self) -> tuple[str, ...]:
        """The IDs of the unwired steps that begin a pipeline."""
        configs = {id: node.config for id, node in self.nodes.items() if node.config is not None}
        graph_steps = (id for graph in self.flow.graphs.values() for id in graph.edges)
        return tuple(first_steps(self.flow.nodes, configs, graph_steps))

    @cached_property
    def is_batch(self) -> bool:
        """Whether no node listens or repeats."""
        return not self.listeners()

    @cached_property
    def batch_steps(self) -> Mapping[str, BatchSteps]:
        """The steps of each source that runs a batch for each event, such as a form."""
        return batch_steps(self.nodes)

    @cached_property
    def loops(self) -> Mapping[str, Loop]:
        """The loops, by the IDs of their starts."""
        configs = (node.config for node in self.nodes.values())
        if not any(config and "starts loop" in config.spec.roles for config in configs):
            return {}
        from vgd_kernel.model.document.loops import find_loops  # few flows have one

        return find_loops(self.flow)

    @cached_property
    def markdown_sources(self) -> frozenset[str]:
        """The IDs of the nodes that read Markdown, and of those that lead to them."""
        types = {id: type(node.config) for id, node in self.nodes.items()}
        readers = [id for id in types if declares(types[id], "reads_markdown")]
        return frozenset(reachable(readers, lambda id: self.senders.get(id, ())))

    def is_batch_step(self, id: str) -> bool:
        return any(id in steps.all for steps in self.batch_steps.values())

    def serves_only_batches(self, id: str) -> bool:
        """Return whether a node and all nodes after it are steps of batches."""
        if not self.is_batch_step(id):
            return False
        return all(map(self.is_batch_step, self._with_downstream(id)))

    def _with_downstream(self, id: str) -> list[str]:
        """Return a node's ID, followed by those of its downstream nodes, the nearest first."""
        return reachable([id], lambda sender: chain(*self.nodes[sender].wires))

    def sender_configs(self, id: str) -> dict[str, Node | None]:
        """Return the configs of the running nodes that are wired to a node, by ID."""
        senders = (sender for sender in self.senders.get(id, ()) if sender in self.nodes)
        return {sender: self.nodes[sender].config for sender in senders}

    def configs_after(self, id: str) -> list[Node]:
        """Return the configs of the nodes that a node leads to, the nearest first."""
        downstream = self._with_downstream(id)[1:]
        configs = (self.nodes[node_id].config for node_id in downstream)
        return [config for config in configs if config is not None]

    def configs_merging_with(self, id: str) -> dict[str, Node]:
        """Return the configs on the other branches into the nodes that a node leads to, by ID."""
        own_branch = self._with_downstream(id)
        upstream = reachable(own_branch[1:], lambda receiver: self.senders.get(receiver, ()))
        others = set(upstream).difference(own_branch)
        configs = {other: self.nodes[other].config for other in others if other in self.nodes}
        return {other: config for other, config in configs.items() if config is not None}

    def listeners(self) -> set[str]:
        """Return the IDs of the nodes that listen or repeat. A flow without any is a batch."""
        plans = self.nodes.items()
        return {id for id, plan in plans if plan.config and plan.config.listens_or_repeats()}


def compile_flow(
    document: FlowDocument,
    registry: Registry,
    process_environment: Mapping[str, str],
    previous: Plan | None = None,
    stopped: Container[str] = (),
) -> Plan:
    """Return the plan of a document.

    Args:
        process_environment: The outermost scope of environment variables.
        previous: An earlier plan whose configs are reused, except for ``stopped`` nodes whose entry
            is a different object now.
        stopped: IDs of nodes in the earlier plan.
    """
    registry = registry._for_one_pass()
    flow = cut_graphs(expand(document), registry)
    environment = Environment(flow, process_environment)
    configs = ConfigCache()
    findings: dict[str, tuple[Problem, ...]] = {}
    # Configs come first and wires second, because a wire may lead only to a node that runs.
    configured: dict[str, tuple[Entry, Node | None]] = {}
    is_container_disabled = {id: flow.is_disabled(id) for id in flow.containers}
    for id, entry in flow.nodes.items():
        # "d" is Node-RED's flag for a disabled node.
        if entry.get("d") or is_container_disabled.get(str(entry.get("z") or "")):
            continue
        if previous is not None and _is_reusable(previous, id, entry, registry, stopped):
            configured[id] = (previous.nodes[id].entry, previous.nodes[id].config)
            node_problems = previous.findings.get(id, ())
        else:
            problems: list[Problem] = []
            parsed = _configured(entry, registry, environment, configs, problems)
            if parsed is not None:
                configured[id] = parsed
            node_problems = tuple(problems)
        if node_problems:
            findings[id] = _labeled(node_problems, entry, registry)
    # These were left out because of an error, so the wires to them become dead ends.
    dropped = findings.keys() - configured.keys()
    nodes = {
        id: _planned(flow.nodes[id], entry, config, configured, dropped)
        for id, (entry, config) in configured.items()
    }
    all_problems = (
        *flow.problems,
        *(problem for node_problems in findings.values() for problem in node_problems),
        *_missing_targets(document, document),
        *check_limits(document),
    )
    classes = {type(config) for _, config in configured.values()}
    has_guests = any(Guest in cls.__mro__ for cls in classes)
    ordered = _in_start_order(nodes)
    plan = Plan(ordered, flow, environment, all_problems, findings, document, has_guests)
    for loop in plan.loops.values():  # their steps wait and retry in the lanes that run them
        for id in ordered.keys() & loop.body:
            ordered[id] = replace(
                ordered[id], loop=loop.start, settings=NO_SETTINGS, may_wait=False
            )
    return _with_forks(plan) if needs_copy_ids(flow.nodes.values()) else plan


def _with_forks(plan: Plan) -> Plan:
    buttons = [id for id, node in plan.nodes.items() if node.config and node.config.spec.button]
    forks = find_forks(plan.flow.nodes, starts=[*plan.first_steps, *buttons])
    if forks is not None and plan.matches_ids:
        forks.senders.update(forks.functions)
    nodes = {id: replace(node, forks=forks) for id, node in plan.nodes.items()}
    return replace(plan, nodes=nodes, needs_copy_ids=True)


def _is_reusable(
    previous: Plan, id: str, entry: Entry, registry: Registry, stopped: Container[str]
) -> bool:
    """Return whether an earlier config can be reused: its node keeps running or is unchanged."""
    before = previous.nodes.get(id)
    if before is None:
        return False
    if id not in stopped:
        return True
    return before.entry is entry and not is_stale(previous, id, registry)


def is_stale(plan: Plan, id: str, registry: Registry) -> bool:
    """Return whether a node's config must be parsed again when the node restarts.

    It may contain environment variables, or its type may now be a different class.
    """
    node = plan.nodes[id]
    if node.entry is not plan.flow.nodes[id]:
        return True
    return node.config is not None and node.config.__class__ is not registry.get(node.type)


def patch_plan(
    previous: Plan,
    document: FlowDocument,
    edited: Collection[str],
    stopped: set[str],
    registry: Registry,
) -> Plan | None:
    """Update a plan for a document in which only individual nodes changed.

    The cost is proportional to the change, not to the size of the flow.

    Args:
        document: The new document, which has the same IDs.
        edited: IDs of the entries that differ.
        stopped: IDs of nodes whose previous config is no longer valid.

    Returns:
        None if tabs, groups, subflows, links, config nodes or the set of running nodes changed, or
        if the flow has drawn graphs or loops, or needs IDs for copies.
    """
    entries = {id: document.entry(id) for id in edited}
    if previous.needs_copy_ids or needs_copy_ids(entries.values()):
        return None
    if previous.flow.graphs or previous.loops:
        return None
    if not all(_is_patchable(previous, entry, registry) for entry in entries.values()):
        return None
    flow = replace(previous.flow, nodes=previous.flow.nodes | cast("dict[str, Entry]", entries))
    changed = stopped.union(edited)
    problems = [problem for problem in previous.problems if problem.node not in changed]
    findings = dict(previous.findings)
    dropped = {id for id in previous.findings if id not in previous.nodes}
    configs, patched = ConfigCache(), {}
    for id in changed:
        raw = flow.nodes[id]
        parsed: tuple[Entry, Node | None] | None = None
        node_problems: list[Problem] = []
        if id in previous.nodes and id not in stopped:
            parsed = previous.nodes[id].entry, previous.nodes[id].config
            node_problems += previous.findings.get(id, ())
        elif not flow.is_node_disabled(raw):
            parsed = _configured(raw, registry, previous.environment, configs, node_problems)
        problems += node_problems
        findings.pop(id, None)
        if node_problems:
            findings[id] = _labeled(node_problems, raw, registry)
        # A node that joins or leaves the plan, or its dead ends, changes its senders' wires too.
        is_planned, was_planned = parsed is not None, id in previous.nodes
        if is_planned != was_planned:
            return None
        if not is_planned and bool(node_problems) != (id in dropped):
            return None
        if parsed is not None:
            patched[id] = _planned(raw, *parsed, previous.nodes, dropped)
    problems += _missing_targets((document.entry(id) for id in changed if id in document), document)
    has_guests = previous.has_guests or any(
        Guest in type(node.config).__mro__ for node in patched.values()
    )
    nodes = previous.nodes | patched
    return Plan(nodes, flow, previous.environment, tuple(problems), findings, document, has_guests)


def _labeled(problems: Iterable[Problem], entry: Entry, registry: Registry) -> tuple[Problem, ...]:
    label = reported_name(entry, registry.get(entry["type"])) if "wires" in entry else ""
    return tuple(replace(problem, label=label) for problem in problems)


def _is_patchable(plan: Plan, entry: Mapping[str, Any], registry: Registry) -> bool:
    """Return whether an entry is an ordinary node whose type, tab and group are unchanged."""
    before = plan.flow.nodes.get(entry["id"])
    if before is None or any(before.get(key) != entry.get(key) for key in ("type", "z", "g")):
        return False
    if entry["type"].startswith((SUBFLOW_PREFIX, "link ")):
        return False
    cls = registry.get(entry["type"])
    return cls is None or not (cls.spec.config or "graph" in cls.spec.roles)


def _configured(
    entry: Entry,
    registry: Registry,
    environment: Environment,
    configs: ConfigCache,
    problems: list[Problem],
) -> tuple[Entry, Node | None] | None:
    """Return an entry with variables substituted and its config; None after adding a problem."""
    if entry["type"].startswith(SUBFLOW_PREFIX) or entry["type"] == STATUS_TYPE:
        refusals = step_problems(entry, None)
        problems += refusals
        return None if refusals else (entry, None)
    cls = registry.get(entry["type"])
    if cls is None:
        problems.append(unknown_type(entry, registry))
        return None
    if "vgd" in entry and (refusals := step_problems(entry, cls)):
        problems += refusals
        return None
    substituted = cls._with_variables(
        environment.substituted(entry), lambda name: environment.get(entry, name)
    )
    if entry["type"] != cls.spec.type and not builtin_type(cls):
        substituted = {**substituted, "type": cls.spec.type}  # the name that its package knows
    try:
        return substituted, configs.read(cls, substituted, problems)
    except NodeConfigError:
        return None  # it is among the problems


def _missing_targets(entries: Iterable[Mapping[str, Any]], ids: Container[str]) -> list[Problem]:
    """Return a problem for each wire whose target does not exist."""
    return [
        missing_target(entry, port, target)
        for entry in entries
        if entry.get("wires")
        for port, target in wires_of(entry)
        if target not in ids
    ]


def _planned(
    raw: Entry, entry: Entry, config: Node | None, running: Container[str], dropped: Collection[str]
) -> NodePlan:
    dead_ends = _wires(raw, config, dropped) if dropped else ()
    settings = step_settings(raw) if "vgd" in raw else NO_SETTINGS
    wires = _wires(raw, config, running)
    may_wait = settings.wait
    if may_wait is None:
        may_wait = config is not None and config.ignores_message()
    return NodePlan(entry, config, wires, dead_ends if any(dead_ends) else (), settings, may_wait)


def _wires(
    entry: Entry, config: Node | None, running: Container[str]
) -> tuple[tuple[str, ...], ...]:
    """Return the wires to running nodes, for each port that the type or the entry has."""
    count = 1 if config is None else config.spec.count_outputs(entry)
    wires: Any = entry.get("wires")
    if wires.__class__ is not list:
        return ((),) * count
    ports: list[tuple[str, ...]] = []
    for targets in wires:
        if targets.__class__ is list:
            ports.append(tuple([id for id in targets if id.__class__ is str and id in running]))
        else:
            ports.append(())
    # Ports beyond the type's number are removed from the end, as long as they have no wires.
    while len(ports) > count and not _leads_anywhere(wires[len(ports) - 1]):
        ports.pop()
    unwired_count = count - len(ports)
    return tuple(ports) + ((),) * unwired_count


def _leads_anywhere(targets: Any) -> bool:
    return isinstance(targets, list) and any(isinstance(target, str) for target in targets)


def _in_start_order(nodes: Mapping[str, NodePlan]) -> dict[str, NodePlan]:
    """Return config nodes first, each after those that it uses; the others in document order."""
    ordered: dict[str, NodePlan] = {}
    visiting: set[str] = set()

    def add(plan: NodePlan) -> None:
        # Config nodes may refer to each other in a cycle.
        if plan.id in visiting:
            return
        visiting.add(plan.id)
        for value in plan.entry.values():
            used = nodes.get(value) if isinstance(value, str) else None
            if used is not None and _is_config(used):
                add(used)
        ordered[plan.id] = plan

    for plan in nodes.values():
        if _is_config(plan):
            add(plan)
    return ordered | {id: plan for id, plan in nodes.items() if id not in ordered}


def _is_config(plan: NodePlan) -> bool:
    return plan.config is not None and plan.config.spec.config


class ConfigCache:
    """Parses the configs of one plan, and shares one object among nodes with equal settings.

    Parsing is the largest cost of starting a node (30 us), and the config is its largest part (1.5
    KB). Configs are frozen and hold no ID, position or wires, so they can be shared, and reused for
    the next document where the entry is the same object.
    """

    def __init__(self) -> None:
        self._read: dict[tuple[type[Node], bytes], Node] = {}

    def read(self, cls: type[Node], entry: Mapping[str, Any], problems: list[Problem]) -> Node:
        """Return the config for an entry whose variables are substituted, adding to ``problems``.

        Raises:
            NodeConfigError: The node cannot run; the reasons are in ``problems``.
        """
        key = None if cls.spec.config else _key(cls, entry)  # config nodes have an identity
        cached = None if key is None else self._read.get(key)
        if cached is not None:
            return cached
        # Secrets are registered before parsing, because a problem may quote its field.
        conceal_literals(entry)
        conceal_in_code(entry)
        try:
            config, own_problems = cls.parse(entry), []
        except NodeConfigError as error:
            config, own_problems = None, list(error.problems)
        ignored = () if cls.follows_node_red() else ignored_fields(cls, entry, own_problems)
        own_problems += [problem for problem in ignored if problem.severity == "error"]
        problems += own_problems
        if not cls.follows_node_red() and any(
            problem.severity == "error" for problem in own_problems
        ):
            raise NodeConfigError(tuple(own_problems))
        # Node-RED starts a node whose fields are invalid, so its types do here. Such a config is
        # not cached, because each of these nodes must report its own problems.
        if config is None:
            return cls.load(entry)
        # A missing field has Node-RED's meaning, which may not be the default of a new node.
        if not cls.absent.keys() <= entry.keys():
            config = cls.load(entry)
        if key is not None:
            self._read[key] = config
        return config


def _key(cls: type[Node], entry: Mapping[str, Any]) -> tuple[type[Node], bytes] | None:
    """Return the cache key of an entry's config; None if the entry is not plain data."""
    data = {name: value for name, value in entry.items() if name not in DOCUMENT_FIELDS}
    try:
        return cls, msgspec.msgpack.encode(data)  # as in JSON, but 1, 1.0 and true are different
    except TypeError, ValueError, OverflowError, RecursionError:
        return None


def flow_policy(plan: Plan, platform: Policy = TRUSTED) -> Policy:
    """Return the platform's policy, restricted by sandbox nodes that cover the whole flow."""
    policy = platform
    for node in plan.nodes.values():
        if node.builtin_type == SANDBOX_TYPE:
            config: Any = node.config
            if config.scope == "flow":
                policy = policy.stricter(config.policy(platform))
    return policy


class Readers:
    """The IDs of the read-only nodes, which can share one clone of a message; computed lazily.

    Fan-out costs one clone per receiver, mostly in memory. Receivers that never modify a message,
    and pass it only to nodes that do not either, get the same object.
    """

    def __init__(self, nodes: Mapping[str, NodePlan]) -> None:
        self._nodes = nodes
        self._known: dict[str, bool] = {}

    def __contains__(self, id: str) -> bool:
        known = self._known.get(id)
        if known is None:
            known = self._known[id] = self._search(id)
        return known

    def _search(self, id: str) -> bool:
        visited, pending = {id}, [id]
        while pending:
            next_id = pending.pop()
            node = self._nodes[next_id]
            is_known_writer = self._known.get(next_id) is False
            if is_known_writer or not node.config or not node.config.only_reads:
                return False
            receivers = {target for wires in node.wires for target in wires} - visited
            visited |= receivers
            pending += receivers
        # Whatever lies downstream of a reader is a reader too.
        self._known |= dict.fromkeys(visited, True)
        return True
