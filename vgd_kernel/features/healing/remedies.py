"""The execute phase: applies remedies to the cluster, and undoes them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, assert_never

from vgd_kernel.features.deployments.control.placement_events import Drain, Restart
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.replicas import deployment_of
from vgd_kernel.features.healing.incidents import Action, Json
from vgd_kernel.features.healing.monitor import ask_replica

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.features.healing.dead_letters import DeadLetterQueues
    from vgd_kernel.services.cluster.card import WorkerCard

WAIT_S = 25.0
"""Timeout for a worker to start or replicas to move; a request is answered within 30 s."""


class Remedies:
    """Applies and undoes remedies. Every method raises a `VgdError` if it cannot."""

    def __init__(self, deployments: Deployments, quarantine: DeadLetterQueues) -> None:
        self._deployments = deployments
        self._quarantine = quarantine
        self._controller = deployments.controller
        self._machine = deployments.controller.machine
        self._growing = asyncio.Lock()

    async def carry_out(self, flow: str, action: Action) -> Json:
        step, args = action.step, action.step.args
        self._leave_rollout(flow)
        match step.remedy:
            case "restart_node":
                await self._ask(args["copy"], "heal.restart", node=step.target)
            case "reset_node":
                await self._ask(args["copy"], "heal.reset", node=step.target)
            case "restart_copy":
                await self._restart(step.target)
            case "move_copy":
                await self._restart(step.target, args["to"])
            case "scale":
                await self._deployments.scale(flow, step.target, args["to"])
            case "raise_limit":
                await self._ask(args["copy"], "heal.limit", tab=step.target, limit=args["to"])
            case "pause_source":
                await self._ask(
                    args["copy"], "heal.pause", tab=step.target, seconds=args["seconds"]
                )
            case "open_circuit":
                await self._switch(action, is_open=True)
            case "set_aside":
                await self._quarantine.collect(flow)
            case "roll_back":
                self._need_revision(flow, args["from"])
                await self._deployments.rollback(
                    flow, args["to"], owner=action.by, reason=action.reason
                )
                return {"revision": self._machine.items[flow].revision}
            case "add_worker":
                card = await self._grow()
                if args["copy"]:
                    await self._restart(args["copy"], card.name)
                return {"worker": card.name}
            case "restart_worker":
                old = self._worker(step.target)
                await self._grow()
                await self._retire(old)
            case _:
                assert_never(step.remedy)
        return {}

    async def undo(self, flow: str, action: Action, by: str) -> None:
        """Undo an action; a restart leaves nothing to undo."""
        step, args = action.step, action.step.args
        self._leave_rollout(flow)
        match step.remedy:
            case "reset_node":
                await self._ask(args["copy"], "heal.restore", node=step.target)
            case "move_copy":
                await self._restart(step.target, args["from"])
            case "scale":
                await self._deployments.scale(flow, step.target, args["from"])
            case "raise_limit":
                await self._ask(args["copy"], "heal.limit", tab=step.target, limit=args["from"])
            case "pause_source":
                await self._ask(args["copy"], "heal.pause", tab=step.target, seconds=0)
            case "open_circuit":
                await self._switch(action, is_open=False)
            case "set_aside":
                await self._quarantine.send_all(flow)
            case "roll_back":
                self._need_revision(flow, action.undo["revision"])
                old = await self._deployments.revision(flow, args["from"])
                await self._deployments.put(
                    flow, old.flow, placement=old.placement, environment=old.environment, owner=by,
                    strict=old.strict, origin=old.origin, is_stored=True,
                )  # fmt: skip
            case "add_worker":
                await self._retire(self._worker(action.undo["worker"]))

    def _leave_rollout(self, flow: str) -> None:
        if flow and self._deployments.rollouts.in_progress(flow):
            raise DeploymentStateError(
                f'"{flow}" has a rollout in progress. Wait for it, or abort it.'
            )

    def _need_revision(self, flow: str, number: int) -> None:
        newest = self._deployments.describe(flow)["revision"]
        if newest != number:
            raise DeploymentStateError(
                f'"{flow}" is now at revision {newest}, not {number}. Choose a revision from its '
                "history."
            )

    async def _ask(self, copy: str, question: str, **args: object) -> None:
        await ask_replica(self._deployments, copy, question, **args)

    async def _switch(self, action: Action, *, is_open: bool) -> None:
        args, target = action.step.args, action.step.target
        await self._ask(
            args["copy"], "heal.circuit", node=args["node"], target=target, is_open=is_open
        )

    async def _restart(self, id: str, worker: str = "") -> None:
        """Restart a replica, optionally on another worker, and wait until it runs."""
        self._leave_rollout(deployment_of(id))
        copy, address = self._machine.copy(id), self._worker(worker).address if worker else ""
        before = copy and (copy.epoch, copy.phase)
        await self._controller.post(Restart(id, address)).wait()
        if copy is None or (copy.epoch, copy.phase) == before:
            what = f"is not running or does not fit on {worker}" if worker else "is not running"
            raise DeploymentStateError(f'Replica "{id}" {what}. Check its placement.')
        await _until(lambda: copy.phase != "starting", f'Replica "{id}" did not start')
        if copy.phase == "failed":
            raise DeploymentStateError(copy.reason)

    def _worker(self, name: str) -> WorkerCard:
        card = next((card for card in self._machine.workers.values() if card.name == name), None)
        if card is None:
            raise DeploymentStateError(f"Worker {name} is no longer available.")
        return card

    async def _grow(self) -> WorkerCard:
        async with self._growing:
            known = {card.name for card in self._machine.workers.values()}

            def fresh() -> list[WorkerCard]:
                cards = self._machine.workers.values()
                return [card for card in cards if card.embedded and card.name not in known]

            self._deployments.cluster.grow()
            await _until(lambda: bool(fresh()), "The new worker did not join")
            return fresh()[0]

    async def _retire(self, card: WorkerCard) -> None:
        """Drain and stop a built-in worker; one that cannot be drained keeps running."""
        copies = [copy.id for copy in self._machine.copies_on(card.address)]
        await self._controller.post(Drain(card.address)).wait()
        if any(self._machine.copies_on(card.address)):
            await self._controller.post(Drain(card.address, on=False)).wait()
            raise DeploymentStateError(
                f"No other worker can take over everything that runs on {card.name}."
            )

        def have_moved() -> bool:  # a replica starts once the old worker has sent its state
            moved = map(self._machine.copy, copies)
            return all(copy is None or copy.phase != "starting" for copy in moved)

        try:
            await _until(have_moved, f"The replicas on {card.name} did not start elsewhere")
        finally:
            self._deployments.cluster.end(card)


async def _until(condition: Callable[[], bool], problem: str) -> None:
    try:
        async with asyncio.timeout(WAIT_S):
            while not condition():  # noqa: ASYNC110 - the state machine has no events for this
                await asyncio.sleep(0.02)
    except TimeoutError:
        raise DeploymentStateError(
            f"{problem} within {WAIT_S:g} s. Check the workers' logs."
        ) from None
