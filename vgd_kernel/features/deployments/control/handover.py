"""Hands the state of nodes to their new parts or IDs, before a revision is applied.

The replicas that give or receive state stop first, so that no message changes it on the way. They
start again with the revision. `deployments.state_moves` decides what follows.
"""

import asyncio
import contextlib
from collections.abc import Collection, Iterator, Mapping

from vgd_kernel.engine.state.acknowledgements import PENDING
from vgd_kernel.engine.state.change_tracker import LOGS
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.control.orders import SAVE_LIMIT_S
from vgd_kernel.features.deployments.control.placement_events import Suspend
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.features.deployments.replicas import Copy, ReplicaSet, is_canary, partition_of
from vgd_kernel.features.deployments.shifted_ids import shifted_ids
from vgd_kernel.features.deployments.state_moves import Layout, StateMoves, StatePlan, key_names
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.state import StateKey, StateTable, Transfer
from vgd_kernel.features.deployments.table_chunks import encode_chunk, read_state
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.contexts.encoding import encode_context
from vgd_kernel.services.store import Store

START_LIMIT_S = 10.0
"""How long to wait for a replica that is still starting, whose stop could overtake its start."""


async def hand_over(
    controller: Controller, store: Store, name: str, *, has_canary: bool
) -> list[str]:
    """Move state for a deployment's newest revision; return warnings about what cannot follow.

    Beside a canary, the old revision keeps its state, so the warnings only come in advance.
    """
    item = controller.machine.items.get(name)
    if item is None:
        return []
    copies = [copy for copy in item.wanted() if not is_canary(copy.id)]
    moves = await asyncio.to_thread(_moves, store, item, copies, has_canary=has_canary)
    if moves is None or not (moves.targets or moves.shifted):
        return []
    parts = {part for part, _ in moves.targets} | set(moves.targets.values())
    copies = [copy for copy in copies if moves.shifted or partition_of(copy.id) in parts]
    unsaved = await asyncio.gather(*(_save(controller, copy) for copy in copies))

    async def read_plan() -> StatePlan:
        for copy in copies:
            await controller.settled(copy.id)
        states = store[StateTable]
        plan = await asyncio.to_thread(
            lambda: moves.plan({c.id: states.keys(c.id) for c in copies})
        )
        plan.transfers += await asyncio.to_thread(list, _readdressed(states, copies, moves.shifted))
        return plan

    plan = await read_plan()
    # An update in place would deliver unfinished messages by their old IDs, stored or not.
    tracking = {c.id for c in copies if moves.shifted and await _redelivers(controller, c)}
    if (plan.transfers or tracking) and not has_canary:
        stopped: set[str] = set()
        while not plan.replicas | tracking <= stopped:  # a replica may store more as it stops
            stopped |= plan.replicas | tracking
            await controller.post(Suspend(tuple(sorted(stopped)))).wait()
            await controller.post(Suspend(())).wait()  # by then, the stop orders have been sent
            plan = await read_plan()
        await controller.leading.write(store[StateTable].transfer, plan.transfers)
    for copy, keys in zip(copies, unsaved, strict=True):
        part, restarts = partition_of(copy.id), copy.id in plan.replicas
        if lost := [key for key in keys if restarts or moves.is_moving(copy.id, key)]:
            plan.warnings.append(
                f'Moving nodes resets the values {key_names(lost)} of part "{part}", because they '
                "are in a memory store or cannot be saved."
            )
        if restarts and copy.phase == "missing":
            plan.warnings.append(
                f'The worker of part "{part}" is unreachable, so nodes that leave this part take '
                "their last saved state, and those that enter it may start empty."
            )
    return list(dict.fromkeys(plan.warnings))


def _readdressed(
    states: StateTable, copies: Collection[Copy], shifted: Mapping[str, str]
) -> Iterator[Transfer]:
    """Yield the changes that address pending messages to their nodes' new IDs."""
    for copy in (copy for copy in copies if shifted and not copy.device):
        values = {}
        for key, data in states.read(copy.id, LOGS).items():
            if key[1] != PENDING or not (saved := read_state({key: data})):
                continue
            for piece in saved["logs"][PENDING]:
                if id := shifted.get(piece.get("node")):
                    try:
                        values[key] = encode_context(piece | {"node": id})
                    except ValueError:  # it has a table
                        values[key] = encode_chunk(piece | {"node": id})
        if values:
            yield Transfer(copy.id, copy.id, {}, values=values)


def _moves(
    store: Store, item: ReplicaSet, copies: Collection[Copy], *, has_canary: bool
) -> StateMoves | None:
    """Compare the revision that has the state with the newest; None if no node can have moved."""
    table = store[DeploymentTable]
    parts = [copy.part for copy in copies if copy.part]
    row = table.get(item.name)
    if row is None or not parts:
        return None
    number = parts[0].revision or item.revision
    if row.revision == (item.revision if has_canary else number):
        return None
    old, new = table.revision(item.name, number), table.revision(item.name, row.revision)
    if old is None or new is None:
        return None
    before, after = cut(old.flow, old.placement), cut(new.flow, new.placement)
    shifted = shifted_ids(old.flow, new.flow)
    if len(before.partitions) == len(after.partitions) == 1 and not shifted:
        return None
    counts = {part.name: part.placement.replicas for part in parts}
    return StateMoves(Layout(before, counts), Layout(after, row.replicas), shifted)


async def _redelivers(controller: Controller, copy: Copy) -> bool:
    """Return whether a running replica may give restarted nodes their unfinished messages."""
    if copy.device or (link := controller.links.get(copy.address)) is None:
        return False
    with contextlib.suppress(VgdError, TimeoutError):
        request = link.request("ask", name=copy.id, question="run.waiting", args={})
        return bool((await asyncio.wait_for(request, SAVE_LIMIT_S))["redelivers"])
    return True


async def _save(controller: Controller, copy: Copy) -> list[StateKey]:
    """Have a running replica send its state now; return the values that it cannot save."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(START_LIMIT_S):
            while copy.phase in ("starting", "updating"):  # noqa: ASYNC110 - there is no event to wait for
                await asyncio.sleep(0.05)
    keys = None
    if link := controller.links.get(copy.address):
        with contextlib.suppress(VgdError, TimeoutError):  # its last saved state decides then
            keys = await asyncio.wait_for(link.request("save", name=copy.id), SAVE_LIMIT_S)
    return [(store, scope, key) for store, scope, key in keys or ()]
