"""Queries replicas, only when needed, to find out what data a remedy would destroy."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING

from vgd_kernel.engine.planning.differences import References, differences
from vgd_kernel.engine.state.change_tracker import ENTRIES, RANKS, STATES
from vgd_kernel.features.healing.incidents import Step
from vgd_kernel.features.healing.inventory import Holding
from vgd_kernel.features.healing.losses import RISKS, Facts, Inventory, assessed
from vgd_kernel.features.healing.monitor import ANSWER_LIMIT_S, ask_replica
from vgd_kernel.model.errors import VgdError

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.features.deployments.store.state import StateTable
    from vgd_kernel.features.healing.analysis import Findings
    from vgd_kernel.features.healing.readings import Observation


class Assessment:
    """Collects the data inventories of replicas, querying each at most once."""

    def __init__(self, deployments: Deployments, states: StateTable, seen: Observation) -> None:
        self._deployments = deployments
        self._states = states
        self._seen = seen
        self._inventories: dict[str, asyncio.Future[Inventory | None]] = {}

    async def complete(self, findings: Findings) -> None:
        """Give every step of the findings its losses."""

        async def complete_step(flow: str, step: Step) -> Step:
            return assessed(step, await self.facts(flow, step))

        symptoms = list(findings.symptoms.values())
        steps = await asyncio.gather(
            *(
                asyncio.gather(*(complete_step(each.key.subject.flow, step) for step in each.steps))
                for each in symptoms
            )
        )
        for symptom, own in zip(symptoms, steps, strict=True):
            findings.symptoms[symptom.key] = replace(symptom, steps=tuple(own))

    async def facts(self, flow: str, step: Step) -> Facts:
        ids = list(RISKS[step.remedy].scope(step, flow, self._seen))
        for id in set(ids) - self._inventories.keys():
            self._inventories[id] = asyncio.ensure_future(self._inventory(id))
        inventories = {id: await self._inventories[id] for id in ids}
        changed = await self._changed(flow, step) if step.remedy == "roll_back" else ()
        return Facts(inventories, changed)

    async def _inventory(self, id: str) -> Inventory | None:
        copy = self._deployments.controller.machine.copy(id)
        if copy is not None and copy.phase == "failed":
            return await self._saved(id)
        try:
            async with asyncio.timeout(ANSWER_LIMIT_S):
                answer = await ask_replica(self._deployments, id, "heal.inventory")
        except VgdError, TimeoutError:
            return None
        return {node: Holding(**holding) for node, holding in answer.items()}

    async def _saved(self, id: str) -> Inventory:
        """Return what is saved of a replica that does not run."""
        inventory = {}
        for store, scope in await asyncio.to_thread(self._states.scopes, id):
            if store not in (ENTRIES, RANKS) and scope != "global":
                # a scope is NODE:CONTAINER, and the id of a node in a subflow INSTANCE-NODE
                parts = scope.split(":")
                within = [*parts, *(part.partition("-")[0] for part in parts)]
                what = "state" if store == STATES else "context"
                inventory[f"{store}/{scope}"] = Holding(within, [f'the {what} of "{parts[0]}"'])
        return inventory

    async def _changed(self, flow: str, step: Step) -> frozenset[str] | None:
        try:
            now, then = [
                await self._deployments.revision(flow, step.args[n]) for n in ("from", "to")
            ]
        except VgdError:  # it was removed
            return None
        if (now.environment, now.placement) != (then.environment, then.placement):
            return None
        old, new = ({entry["id"]: entry for entry in each.flow} for each in (now, then))
        changes = await asyncio.to_thread(lambda: differences(old, new, References(old), "nodes"))
        return None if changes.everything else changes.nodes | changes.containers
