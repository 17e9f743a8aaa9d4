"""Decides which saved state follows the nodes that a revision moves to another part. No I/O.

State is stored per replica. A node's context, state and held messages go to the replica with the
same number in its new part. Flow and global context is copied there if no node that uses it stays
behind. Whatever cannot follow gets a warning. A node whose ID has shifted (`shifted_ids`) takes its
state to the new ID.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from vgd_kernel.engine.state.change_tracker import ENTRIES, RANKS, STATES, rank_key
from vgd_kernel.engine.state.contexts import GLOBAL, node_scope
from vgd_kernel.engine.state.snapshot import fingerprint
from vgd_kernel.features.deployments.flow_checks import contexts_of
from vgd_kernel.features.deployments.group_status import listed
from vgd_kernel.features.deployments.partitions import Cut
from vgd_kernel.features.deployments.replicas import (
    copy_id,
    deployment_of,
    partition_of,
    replica_of,
)
from vgd_kernel.features.deployments.store.state import StateKey, Transfer
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.document.wiring import is_node
from vgd_kernel.model.flow import Entry


class Layout:
    """Where a revision's nodes run, including those inside subflow instances.

    Attributes:
        parts: The parts that have each node or instance.
        scopes: The scope of each one's own context.
        replicas: The number of replicas of each part; 0 if it runs on a group of devices.
    """

    def __init__(self, whole: Cut, scaled: Mapping[str, int]) -> None:
        self.entries: dict[str, Entry] = {}
        self.parts: dict[str, list[str]] = {}
        self.scopes: dict[str, str] = {}
        self.replicas: dict[str, int] = {}
        for part in whole.partitions:
            count = scaled.get(part.name, part.placement.replicas)
            self.replicas[part.name] = 0 if part.placement.each else count
            flow = expand(part.entries)
            instances = {id: c.entry for id, c in flow.containers.items() if c.parent is not None}
            for id, entry in {**flow.nodes, **instances}.items():
                self.entries[id] = dict(entry)
                self.parts.setdefault(id, []).append(part.name)
                self.scopes[id] = id if id in instances else node_scope(flow, id, _tab(entry))

    def users(self, scope: str, part: str) -> list[str]:
        """Return a part's nodes that use a flow or global context; all if no fields show it."""
        in_scope = [
            id
            for id, entry in self.entries.items()
            if is_node(entry) and scope in (GLOBAL, _tab(entry))
        ]
        users = [id for id in in_scope if _kind(scope) in contexts_of(self.entries[id])]
        return [id for id in users or in_scope if part in self.parts[id]]

    def settings(self, id: str) -> str:
        """Return a digest of a node's settings, apart from where it runs."""
        entry = self.entries[id]
        options = {**(entry.get("vgd") or {}), "placement": {}}
        return fingerprint({**entry, "id": "", "z": "", "vgd": options})

    def name(self, id: str) -> str:
        return f'"{self.entries[id].get("name") or id}"'


@dataclass(slots=True)
class StatePlan:
    """The changes to the stored state, and a warning for what they leave behind."""

    transfers: list[Transfer] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    @property
    def replicas(self) -> set[str]:
        """The replicas that give or receive state."""
        return {id for each in self.transfers for id in (each.source, each.target)}


class StateMoves:
    """The nodes that change their part or their ID between two revisions.

    Attributes:
        targets: The new part of each node that changes it, by its old part and its old ID.
        shifted: The new ID of each node that changes it.
    """

    def __init__(self, old: Layout, new: Layout, shifted: Mapping[str, str]) -> None:
        self._old, self._new, self.shifted = old, new, shifted
        self._owners = {scope: id for id, scope in old.scopes.items()}
        self.targets: dict[tuple[str, str], str] = {}
        for id, before in old.parts.items():
            after = new.parts.get(shifted.get(id, id), [])
            left = (part for part in before if part not in after)
            entered = (part for part in after if part not in before)
            for source, target in zip(left, entered, strict=False):
                self.targets[source, id] = target

    def plan(self, stored: Mapping[str, Collection[StateKey]]) -> StatePlan:
        """Return the plan for the keys that each replica of the old revision has stored."""
        plan = StatePlan()
        for source, keys in stored.items():
            of_nodes, shared = defaultdict(list), defaultdict(list)
            for key in sorted(keys):
                if node := self._owner(key):
                    of_nodes[node].append(key)
                elif _is_context(key):
                    shared[key[1]].append(key)
            for node, node_keys in of_nodes.items():
                self._plan_node(plan, source, node, node_keys)
            for scope, shared_keys in shared.items():
                self._plan_shared(plan, source, scope, shared_keys, stored)
        return plan

    def is_moving(self, replica: str, key: StateKey) -> bool:
        """Return whether a node that leaves a replica uses a value."""
        part, owner = partition_of(replica), self._owner(key)
        users = [owner] if owner else self._old.users(key[1], part)
        return any((part, id) in self.targets for id in users)

    def _owner(self, key: StateKey) -> str | None:
        store, scope, _ = key
        if _is_context(key):
            return self._owners.get(scope)
        return None if store == RANKS else scope

    def _plan_node(self, plan: StatePlan, source: str, node: str, keys: list[StateKey]) -> None:
        id, part = self.shifted.get(node, node), self.targets.get((partition_of(source), node))
        if not part and id == node:
            return
        subject = f"The state of node {self._old.name(node)}"
        if part:
            target = self._receiver(plan, source, part, subject)
        elif self._old.replicas[partition_of(source)]:
            target = source
        else:
            plan.warnings.append(f"{subject} on devices cannot follow to its new ID.")
            return
        if not target:
            return
        new_keys: dict[StateKey, StateKey | None] = {
            key: (key[0], id, key[2]) for key in keys if not _is_context(key)
        }
        new_keys.update(_with_ranks(filter(_is_context, keys), self._new.scopes.get(id, id)))
        if id not in self._new.entries:
            pass  # the run drops the state of a removed node, and dead-letters its messages
        elif self._old.settings(node) == self._new.settings(id):
            # The stored fingerprint covers the placement, and would make the run drop the state.
            new_keys[ENTRIES, node, ""] = None
        elif any(store == STATES for store, _, _ in keys):
            plan.warnings.append(
                f"{subject} is reset, because its settings changed too. It keeps its context."
            )
        plan.transfers.append(Transfer(source, target, new_keys))

    def _plan_shared(
        self,
        plan: StatePlan,
        source: str,
        scope: str,
        keys: list[StateKey],
        stored: Mapping[str, Collection[StateKey]],
    ) -> None:
        old_part = partition_of(source)
        users = (
            id
            for id in self._old.users(scope, old_part)
            if self.shifted.get(id, id) in self._new.parts
        )
        parts = {id: self.targets.get((old_part, id), old_part) for id in users}
        part = old_part if old_part in parts.values() else next(iter(parts.values()), old_part)
        subject = f"The {_kind(scope)} context ({key_names(keys)})"
        if separated := [self._old.name(id) for id in parts if parts[id] != part]:
            plan.warnings.append(
                f'{subject} cannot follow {listed(separated)}, because nodes in part "{part}" '
                "keep it. Give the nodes that share it the same placement."
            )
        if part == old_part or not (target := self._receiver(plan, source, part, subject)):
            return
        taken = {key for each in plan.transfers if each.target == target for key in each.keys}
        if any((part, id) not in self.targets for id in self._old.users(scope, part)):
            taken.update(stored.get(target, ()))
        if conflicts := taken.intersection(keys):
            plan.warnings.append(
                f'The {_kind(scope)} context ({key_names(conflicts)}) of part "{old_part}" cannot '
                f'follow its nodes, because part "{part}" has its own values for these keys.'
            )
        if new_keys := dict(_with_ranks(set(keys) - conflicts, scope)):
            # Code that stays may use the values in a way that its fields do not show.
            is_copy = old_part in self._new.replicas
            plan.transfers.append(Transfer(source, target, new_keys, is_copy))

    def _receiver(self, plan: StatePlan, source: str, part: str, subject: str) -> str | None:
        """Return the replica that takes over from ``source``; warn unless they pair up."""
        before, after = self._old.replicas[partition_of(source)], self._new.replicas[part]
        if not (before and after):
            plan.warnings.append(
                f'{subject} cannot follow to part "{part}", because each device of a group has '
                "its own state. It starts empty there."
            )
            return None
        if before != after:
            plan.warnings.append(
                f'{subject} follows to part "{part}" for only {min(before, after)} of '
                f"{max(before, after)} replicas, because their number changes from {before} to "
                f"{after}."
            )
        number = replica_of(source)
        return copy_id(deployment_of(source), part, number) if number < after else None


def key_names(keys: Iterable[StateKey]) -> str:
    """Return the names of some values, for a message."""
    return listed(sorted({f'"{name}"' for _, _, name in keys}), limit=20)


def _with_ranks(keys: Iterable[StateKey], new_scope: str) -> Iterator[tuple[StateKey, StateKey]]:
    """Pair context keys, and the rows that record their order, with those in a new scope."""
    for store, scope, name in keys:
        yield (store, scope, name), (store, new_scope, name)
        yield rank_key(store, scope, name), rank_key(store, new_scope, name)


def _is_context(key: StateKey) -> bool:
    return not key[0].startswith(":")


def _kind(scope: str) -> str:
    return "global" if scope == GLOBAL else "flow"


def _tab(entry: Mapping[str, object]) -> str:
    return str(entry.get("z") or "")
