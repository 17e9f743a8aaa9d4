"""Finds the harm that a revision would do to a deployment, before anything is changed."""

import asyncio
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from vgd_kernel.engine.planning.differences import DeployKind, References, differences
from vgd_kernel.engine.state.change_tracker import LOGS, STATES
from vgd_kernel.features.deployments.consents import Harm
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.group_status import listed
from vgd_kernel.features.deployments.model_records import ModelRecorder
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.features.deployments.questions import count_waiting
from vgd_kernel.features.deployments.replicas import Copy
from vgd_kernel.features.deployments.rollouts.outcomes import Outcome
from vgd_kernel.features.deployments.rollouts.readings import ANSWER_LIMIT_S
from vgd_kernel.features.deployments.rollouts.split_plan import (
    converses,
    may_have_state,
    running_nodes,
)
from vgd_kernel.features.deployments.shifted_ids import shifted_ids
from vgd_kernel.features.deployments.state_moves import Layout, StateMoves
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.deployments.table_chunks import read_state
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.registry import entry_name, has_type
from vgd_kernel.model.revisions.difference import differences as edits

Json = dict[str, Any]


def replaced_flow(root: Path, old: Origin, new: Origin) -> list[Harm]:
    """Return a harm if the deployment belongs to another file, which still exists. Blocks."""
    before, after = root / old.source, root / new.source
    # `flow.save()` writes a notebook's flow into a file beside it
    is_export = before.suffix != after.suffix and before.parent == after.parent
    if not (old.source and new.source) or before == after or is_export or not before.is_file():
        return []
    return [Harm("replace", f"This replaces the flow of {old.source} with that of {new.source}.")]


def rejected_revision(
    table: DeploymentTable,
    outcomes: Sequence[Outcome],
    draft: Revision,
    recorder: ModelRecorder | None,
) -> list[Harm]:
    """Return a harm if the last revision that was the same as a draft was rolled back. Blocks."""
    first = next((each.revision for each in outcomes if each.verdict == "rolled back"), None)
    for outcome in reversed(outcomes[first - 1 :] if first else ()):
        old = table.revision(draft.deployment, outcome.revision)
        if old and _is_same(old, draft) and (not recorder or recorder.has_same_models(old, draft)):
            return [restored_failure(outcome)] if outcome.verdict == "rolled back" else []
    return []


def restored_failure(outcome: Outcome) -> Harm:
    text = f"This installs revision {outcome.revision} again, which was rejected. {outcome.text}"
    return Harm("rejected", text)


def _is_same(old: Revision, new: Revision) -> bool:
    def settings(each: Revision) -> tuple[object, ...]:
        return each.placement, dict(each.environment), each.devices, each.origin.bundle

    is_unedited = all(edit.kind == "moved" for edit in edits(old.flow, new.flow))
    return is_unedited and settings(old) == settings(new)


async def discarded_work(
    controller: Controller,
    states: StateTable,
    old: Revision,
    new: Revision,
    kind: DeployKind,
) -> list[Harm]:
    """Return a harm if open questions or waiting messages would go to the dead-letter queue.

    Raises:
        DeploymentStateError: IDs have shifted, and some state cannot follow its node.
    """
    item = controller.machine.items.get(old.deployment)
    copies = list(item.wanted()) if item else []
    reports = await asyncio.gather(*(_waiting_in(controller, states, copy) for copy in copies))
    shifted = await asyncio.to_thread(shifted_ids, old.flow, new.flow)
    if shifted:
        fixed = await asyncio.to_thread(_fixed_state, states, copies, reports)
        fixed.update(await asyncio.to_thread(list, _could_not_return(old, new, copies)))
        if any(c.device and x["redelivers"] for c, x in zip(copies, reports, strict=True)):
            fixed.update(shifted)  # any of them may have an unfinished message by then
        if stuck := sorted(shifted.keys() & fixed):
            raise DeploymentStateError(
                f"Nothing was changed. The generated IDs of nodes have shifted ({listed(stuck)}), "
                "and their state in a graph's thread or on a device could pass to other nodes. "
                "Give new nodes a name, and keep the IDs of the others with id=."
            )
    texts = await asyncio.to_thread(list, _losses(old, new, kind, shifted, reports))
    if controller.backlogs.waiting(old.deployment):
        ids = await asyncio.to_thread(old.stable_ids_after, new.flow, new.origin)
        crossings = (await asyncio.to_thread(cut, new.flow, new.placement, ids)).crossings
        if count := controller.backlogs.stranded_by(old.deployment, crossings):
            texts.append(f"{_counted(count, 'waiting message')} on wires between workers")
    if not texts:
        return []
    text = f"This moves {listed(texts)} to the dead-letter queue, because it removes or restarts"
    return [Harm("dead-letter", f"{text} the nodes where they wait.")]


async def _waiting_in(controller: Controller, states: StateTable, copy: Copy) -> Json:
    """Ask a replica what waits in its nodes, or else read that from its saved state."""
    link = controller.links.get(copy.address)
    if link is not None and copy.phase == "running" and not link.is_busy:
        with suppress(VgdError, TimeoutError):
            request = link.request("ask", name=copy.id, question="run.waiting", args={})
            return {**await asyncio.wait_for(request, ANSWER_LIMIT_S), "is_running": True}

    def read() -> Json:
        saved = read_state(states.read(copy.id, STATES) | states.read(copy.id, LOGS)) or {}
        return count_waiting(saved.get("states", {}), saved.get("logs", {}))

    return await asyncio.to_thread(read)


def _fixed_state(states: StateTable, copies: list[Copy], reports: list[Json]) -> set[str]:
    """Return the nodes with state that `control.handover` cannot give another ID. Blocks."""
    ids = {id for report in reports for id in report["in_graphs"]}
    for copy in copies:
        if copy.device or copy.phase == "missing":
            ids.update(scope.partition(":")[0] for _, scope in states.scopes(copy.id))
    return ids


def _could_not_return(old: Revision, new: Revision, copies: list[Copy]) -> Iterator[str]:
    """Yield the IDs that may get such state later, when an automatic rollback cannot refuse."""
    has_devices = any(copy.device for copy in copies)
    for part in (part for each in (old, new) for part in cut(each.flow, each.placement).partitions):
        nodes = running_nodes(part.entries)
        if has_devices and part.placement.each:
            yield from (id for id, entry in nodes.items() if may_have_state(entry))
        elif any(has_type(entry, "langgraph") for entry in nodes.values()):
            yield from (id for id, entry in nodes.items() if converses(entry))


def _losses(
    old: Revision, new: Revision, kind: DeployKind, shifted: dict[str, str], reports: list[Json]
) -> Iterator[str]:
    """Describe what each node would lose, by the rules of `engine.state.contexts`."""
    if not any(report["questions"] or report["messages"] for report in reports):
        return
    was, now = ({entry["id"]: entry for entry in each.flow} for each in (old, new))
    changes = differences(was, now, References(was), kind)
    before, after = (Layout(cut(each.flow, each.placement), {}) for each in (old, new))
    moved = {*shifted, *(id for _, id in StateMoves(before, after, shifted).targets)}
    stopped = changes.nodes | changes.containers

    def restarts(id: str, *, is_in_place: bool) -> bool:
        if before.settings(id) != after.settings(shifted.get(id, id)):
            return True
        is_stopped = changes.everything or id in stopped or before.entries[id].get("z") in stopped
        return is_in_place and is_stopped and id not in moved

    lost: Counter[tuple[str, str]] = Counter()
    for report in reports:
        is_in_place = "is_running" in report and old.environment == new.environment
        for id in before.entries.keys() & {*report["questions"], *report["messages"]}:
            is_removed = shifted.get(id, id) not in after.entries
            if is_removed:
                lost[id, "open question"] += report["questions"].get(id, 0)
            if is_removed or (not report["redelivers"] and restarts(id, is_in_place=is_in_place)):
                lost[id, "waiting message"] += report["messages"].get(id, 0)
    for (id, what), count in sorted((+lost).items()):
        yield f'{_counted(count, what)} of "{entry_name(before.entries[id])}"'


def _counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"
