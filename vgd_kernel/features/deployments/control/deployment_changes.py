"""What changes a deployment: a new revision, start and stop, more copies, its removal."""

from __future__ import annotations

import asyncio
import os
import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.engine.differences import DeployKind
from vgd_kernel.features.deployments.control.catalogue import check_placing
from vgd_kernel.features.deployments.control.deployment_views import DeploymentViews
from vgd_kernel.features.deployments.control.machine_events import Drain, Restart, Want
from vgd_kernel.features.deployments.control.watching import REMOVED
from vgd_kernel.features.deployments.errors import UnknownWorkerError
from vgd_kernel.features.deployments.origin import Origin, stored_path
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.rollouts.service import Rollouts
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.features.jobs.moved_nodes import retarget
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.placement import MOST_REPLICAS, Placement
from vgd_kernel.services.moves import Move

NAME_RULE = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")
"""Names stand in URLs, file names and logs."""


class DeploymentChanges(DeploymentViews):
    """The part of `Deployments` that writes to the store and tells the controller."""

    rollouts: Rollouts
    admit: Callable[[str, int, bool], None]
    _clock: Callable[[], float]
    root: Path

    async def put(
        self,
        name: str,
        flow: list[Entry],
        *,
        placement: Placement | None = None,
        environment: Mapping[str, str] | None = None,
        owner: str = "",
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: RolloutPlan | None = None,
        facts: Mapping[str, Any] | None = None,
        origin: Origin | None = None,
    ) -> dict[str, Any]:
        """Deploy a flow under a name: a new revision, which is started.

        A revision that runs already takes the new one in place, when its worker still fits and the
        environment is the same: what did not change goes on.

        Args:
            name: Of the deployment.
            flow: Entries of the flow.
            placement: What it asks of its workers, around what its tabs, groups and nodes say;
                as before when absent.
            environment: Environment values of its nodes; as before when absent.
            owner: Who deploys.
            strict: Start nothing when anything is wrong; then what runs goes on.
            kind: What may be restarted of what runs.
            rollout: How it takes the place of what runs; at once when absent.
            facts: What the history is to say of it: fields of its ``Outcome``.
            origin: Its source file and folder, from `origin_of`; as before when absent.

        Returns:
            The deployment as JSON, with ``folder_note`` if this revision changes its folder.

        Raises:
            DeploymentStateError: A rollout is in progress.
            FlowError: The name, the flow or a placement in it cannot be used.
        """
        if not NAME_RULE.fullmatch(name):
            raise FlowError(
                f"the deployment name {name!r} cannot be used; expected 1 to 63 letters, digits, "
                "dots, hyphens or underscores, a letter or digit first. Choose another name."
            )
        entries = FlowDocument(flow).entries()
        async with self.rollouts.changing(name), self.gateway.admitting(name) as admit_routes:
            self.rollouts.refuse_during(name)
            note = ""
            if name in self._catalogue:
                last = await self.revision(name, self._catalogue.get(name).row.revision)
                placement = last.placement if placement is None else placement
                environment = last.environment if environment is None else environment
                origin = last.origin if origin is None else origin.after(last.origin)
                note = _folder_note(self.root, last.origin, origin)
            draft = Revision(
                name, 0, entries, placement or Placement(), environment or {}, owner, 0.0, strict,
                replace(origin or Origin(), deployed_s=0.0),
            )  # fmt: skip
            self.admit(name, await self._check_placing(draft), True)
            await admit_routes(draft)
            await self.rollouts.add(draft, rollout or RolloutPlan(), **(facts or {}))
            # beside a canary, the old revision only gets the nodes that divide the messages
            changed = await self._changed(name, "nodes" if name in self._catalogue.splits else kind)
            if note:
                self.journal(name).note(note, level="warn")
                return {**changed, "folder_note": note}
            return changed

    async def origin_of(self, source: str | None, folder: str | None) -> Origin | None:
        """Return the origin for `put` of the paths in a request; None when it has neither.

        Paths are absolute or relative to the root folder. The folder defaults to that of the
        source. A flow from another machine or hub space, whose folder this server does not have,
        gets no origin.

        Raises:
            FlowError: A path is invalid, or a relative ``folder`` does not exist.
        """
        if source is None and folder is None:
            return None
        return await asyncio.to_thread(_find_origin, self.root, source or "", folder or "")

    async def follow_move(self, old: Path, new: Path) -> list[str]:
        """Update the deployments whose source, folder or notebooks moved, and return their names.

        All revisions are updated, so a rollback finds its files too. Replicas whose folder or
        notebook nodes changed are restarted with their state.

        Args:
            old: The absolute path that a file or folder had.
            new: The absolute path that it has now.
        """

        def update() -> dict[str, list[int]]:
            before, after = _located(self.root, old), _located(self.root, new)
            table, root = self._store.deployments, self.root

            def retargeted(revision: Revision) -> list[Entry]:
                origin = revision.origin
                folders = root / origin.folder, root / origin.moved(before, after, root).folder
                return retarget(revision.flow, Move(before, after), folders=folders, root=root)

            flows = table.change_flows("notebook", retargeted)
            origins = table.change_origins(lambda origin: origin.moved(before, after, root))
            return {name: flows.get(name, []) + origins.get(name, []) for name in origins | flows}

        changed = await asyncio.to_thread(update)
        for name, revisions in changed.items():
            async with self.rollouts.changing(name):
                if name not in self._catalogue:
                    continue
                await self._catalogue.refresh(name)
                item = self.controller.machine.items.get(name)
                copies = [] if item is None else list(item.wanted())
                moved = [c.id for c in copies if not {c.runs, c.ordered}.isdisjoint(revisions)]
                if moved:
                    self.journal(name).note(f'Restarting because "{old}" has moved to "{new}".')
                for id in moved:
                    await self.controller.post(Restart(id)).wait()
        return list(changed)

    async def _check_placing(self, revision: Revision) -> int:
        name = revision.deployment
        scaled = self._catalogue.get(name).row.replicas if name in self._catalogue else {}
        return await asyncio.to_thread(check_placing, revision.flow, revision.placement, scaled)

    async def end_rollout(self, name: str, *, keep: bool, owner: str = "") -> dict[str, Any]:
        """Finish a rollout and keep the new revision, or abort it.

        Raises:
            DeploymentStateError: None is in progress.
        """
        self._catalogue.get(name)
        async with self.rollouts.changing(name):
            await self.rollouts.end(name, keep=keep, who=owner)
            return self.describe(name)

    async def set_desired(self, name: str, *, running: bool) -> dict[str, Any]:
        """Start or stop a deployment; a rollout rests while it is stopped."""
        known = self._catalogue.get(name)
        if running and known.row.desired != "running":
            self.admit(name, sum(part.placement.replicas for part in known.parts), True)
        async with self.rollouts.changing(name), self.gateway.admitting(name) as admit_routes:
            if running:
                await admit_routes(await self.revision(name, known.row.revision))
            await asyncio.to_thread(
                self._store.deployments.set_desired,
                name,
                "running" if running else "stopped",
                now=self._clock(),
            )
            return await self._changed(name)

    async def stop_for(self, name: str, reason: str) -> None:
        """Stop a deployment that nobody has asked to stop; its log and its ``reason`` say why."""
        self.journal(name).note(reason, level="error")
        self._stopped_for[name] = reason
        await self.set_desired(name, running=False)

    async def scale(self, name: str, partition: str, replicas: int) -> dict[str, Any]:
        """Have another number of copies of a partition; those that stay run on.

        The number counts for later revisions, too, until it is changed again.

        Raises:
            FlowError: There is no such partition, or the number is wrong.
        """
        known = self._catalogue.get(name)
        self.rollouts.refuse_during(name)
        names = [part.name for part in known.parts]
        if partition not in names or not 1 <= replicas <= MOST_REPLICAS:
            raise FlowError(
                f'saw {replicas} copies of the partition "{partition}"; expected 1 to '
                f"{MOST_REPLICAS} copies of {' or '.join(names)}. To run none, stop the deployment."
            )
        wanted = {**known.row.replicas, partition: replicas}
        last = await self.revision(name, known.row.revision)
        copies = await asyncio.to_thread(check_placing, last.flow, last.placement, wanted)
        if copies > sum(part.placement.replicas for part in known.parts):
            self.admit(name, copies, False)
        async with self.rollouts.changing(name):
            self.rollouts.refuse_during(name)
            await asyncio.to_thread(
                self._store.deployments.set_replicas, name, wanted, now=self._clock()
            )
            return await self._changed(name)

    async def drain(self, worker: str, *, on: bool) -> dict[str, Any]:
        """Empty a worker, say before it is taken away, or use it again; return it as JSON.

        Raises:
            UnknownWorkerError: There is no such worker.
        """
        machine = self.controller.machine
        card = next((card for card in machine.workers.values() if card.name == worker), None)
        if card is None:
            names = ", ".join(sorted(card.name for card in machine.workers.values())) or "none"
            raise UnknownWorkerError(
                f'no worker "{worker}"; there are: {names}. Check the name, or wait until it joins.'
            )
        await self.controller.post(Drain(card.address, on)).wait()
        return self._describe(card)

    async def rollback(
        self, name: str, number: int, *, owner: str = "", reason: str = ""
    ) -> dict[str, Any]:
        """Deploy an older revision again, as a new revision (history only grows).

        The revision that is left counts as a failed change; ``reason`` says why, in its history.

        Raises:
            DeploymentStateError: A rollout is in progress that began from another revision.
        """
        old = await self.revision(name, number)
        async with self.rollouts.changing(name), self.gateway.admitting(name) as admit_routes:
            self.admit(name, await self._check_placing(old), False)
            await admit_routes(old)
            await self.rollouts.roll_back(old, owner, reason)
            return await self._changed(name)

    async def remove(self, name: str) -> None:
        """Stop a deployment and forget it with its revisions and journal."""
        self._catalogue.get(name)
        async with self.rollouts.changing(name):
            self._catalogue.get(name)
            await asyncio.to_thread(self._store.deployments.remove, name)
            self._catalogue.forget(name)
            self.rollouts.forget(name)
            self._conversations.forget(name)
            self._journals.forget(name)
            self.controller.forget(name)
            self._watchers.post(name, REMOVED)
            await self.gateway.refresh(name)

    async def _changed(self, name: str, kind: DeployKind = "nodes") -> dict[str, Any]:
        known = await self._catalogue.refresh(name)
        await self._journals.open(name)
        await self.gateway.refresh(name)
        row = known.row
        wanted = row.desired == "running"
        if wanted:
            self._stopped_for.pop(name, None)
            self.ensure_cluster()
        want = Want(name, row.revision, known.parts, wanted, row.first_epoch, kind)
        handled = self.controller.post(want)
        await handled.wait()
        self.rollouts.notice(name)
        return self.describe(name)


def _folder_note(root: Path, before: Origin, after: Origin) -> str:
    """Return what to tell the user if a revision changes the folder; empty otherwise."""
    old, new = root / before.folder, root / after.folder
    if old == new:
        return ""
    note = f"The deployment's folder has changed from {old} to {new}; relative paths start there."
    if old in (root / name for name in after.former):
        return f"{note} Files that exist only in the old folder are still used."
    return note


def _find_origin(root: Path, source: str, folder: str) -> Origin:
    if "\0" in source + folder:
        raise FlowError("The source or folder contains a null character. Remove it.")
    file = _located(root, Path(source)) if source else None
    directory = _located(root, Path(folder)) if folder else file and file.parent
    if directory is not None and os.path.isdir(directory):  # noqa: PTH112 - never raises
        return Origin(stored_path(file, root) if file else "", stored_path(directory, root))
    if folder and not Path(folder).is_absolute():
        raise FlowError(
            f'The folder "{folder}" does not exist on the server. Give a path that is relative to '
            "the server's root folder."
        )
    return Origin()


def _located(root: Path, path: Path) -> Path:
    """Return an absolute path; symbolic links are resolved only on the way to the root folder."""
    path = Path(os.path.normpath(root / path))
    if path.is_relative_to(root):
        return path
    for parent in (*reversed(path.parents), path):
        if (real := Path(os.path.realpath(parent))).is_relative_to(root):
            return real / path.relative_to(parent)
    return path


__all__ = ("NAME_RULE", "DeploymentChanges")
