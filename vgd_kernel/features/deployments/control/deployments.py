"""The service behind the surfaces: deploy, start, stop, talk to, look at."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path

from vgd_kernel.features.deployments.control.adapting import adapt
from vgd_kernel.features.deployments.control.catalogue import Catalogue
from vgd_kernel.features.deployments.control.cluster import Cluster
from vgd_kernel.features.deployments.control.controller import Controller
from vgd_kernel.features.deployments.control.conversing import Conversations
from vgd_kernel.features.deployments.control.deployment_changes import NAME_RULE, DeploymentChanges
from vgd_kernel.features.deployments.control.describing import state_frame
from vgd_kernel.features.deployments.control.journals import JournalBook
from vgd_kernel.features.deployments.control.scaling import Scaler
from vgd_kernel.features.deployments.control.watching import Frame, Watchers
from vgd_kernel.features.deployments.copies import deployment_of
from vgd_kernel.features.deployments.gateway.service import Gateway
from vgd_kernel.features.deployments.rollouts.service import Rollouts
from vgd_kernel.services.cluster.config import ClusterSettings
from vgd_kernel.services.contexts.config import ContextSettings
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import TaskSet


class Deployments(DeploymentChanges):
    """Keeps flows running on workers. All calls on the loop that started it.

    Attributes:
        root: The server's root folder.
        admit: Raises when a deployment may not have so many copies, or may not start (True).
        remarks: Further keys of a deployment's JSON, each a function of its name.
        gateway: The one address of their HTTP routes.
        rollouts: Judges new revisions, and knows how each one did.
    """

    def __init__(
        self,
        store: Store,
        settings: ClusterSettings,
        cluster: Cluster,
        *,
        journal_size: int,
        contexts: ContextSettings | None = None,
        clock: Callable[[], float] = time.time,
        root: Path | None = None,
    ) -> None:
        """Prepare; `start` does the work.

        Args:
            store: What survives.
            settings: When a worker is lost, and how many there are.
            cluster: Where workers come from; started when it is first needed.
            journal_size: Records kept per deployment.
            contexts: Context stores of the flows; the usual ones when absent.
            clock: Wall-clock seconds.
            root: The server's root folder; the working directory when absent.
        """
        self._store = store
        self.root = (root or Path()).resolve()
        self.admit = lambda name, copies, starts: None
        self._stopped_for = {}
        self.cluster = cluster
        self._settings = settings
        self._clock = clock
        self._journals = JournalBook(store, size=journal_size)
        self._watchers = Watchers(self._watch_changed)
        self._catalogue = Catalogue(store)
        self._tasks = TaskSet("deployments")
        self._cluster_started = False
        self.controller = Controller(
            store,
            self._catalogue,
            self._journals,
            silent_after_s=settings.silent_after_s,
            own_workers=settings.workers > 0 and not settings.scheduler,
            contexts=contexts or ContextSettings(),
            on_frame=self._on_frame,
            on_show=self._show,
            on_lost=cluster.lost,
            on_refused=lambda card, reason: cluster.refused(card, reason),
        )
        self._conversations = Conversations(self._catalogue, self.controller)
        self.gateway = Gateway(self._catalogue, self.controller, self.revision)
        self.gateway.on_change = self._post_state
        self.rollouts = Rollouts(store, self._catalogue, self.controller, self._journals, clock)
        self.rollouts.arrange, self.rollouts.show = self._changed, self._post_state
        self.rollouts.server_faults = lambda name: self.gateway.describe(name).faults
        self.remarks = {
            "rollout": self.rollouts.rollout,
            "verdict": self.rollouts.verdict,
            "health": self.rollouts.health,
        }

    async def start(self) -> None:
        """Take up the deployments of before; workers are started only when one is wanted."""
        await self.rollouts.load()
        await self._catalogue.load()
        found = [self._catalogue.get(name) for name in self._catalogue]
        for known in found:
            await self._journals.open(known.row.name)
        await self.controller.start(found)
        self._tasks.spawn(self._journals.run())
        self._tasks.spawn(self.rollouts.run())
        if any(known.row.desired == "running" for known in found):
            self.ensure_cluster()

    def ensure_cluster(self) -> None:
        """Begin to start the workers, once; returns at once."""
        if not self._cluster_started:
            self._cluster_started = True
            self._tasks.spawn(self.cluster.run(self.controller.see))
            least, most = self._settings.workers, self._settings.most_workers
            if most > least and not self._settings.scheduler:
                self._tasks.spawn(adapt(self.cluster, self.controller, Scaler(least, most)))

    async def close(self) -> None:
        """Stop the own workers, keep what is wanted; deployments start again with the server."""
        await self.gateway.close()
        await self._tasks.close()
        await self.rollouts.write()
        await self.controller.close()
        await self.cluster.close()
        await self._journals.write()

    def _on_frame(self, copy: str, frame: Frame) -> None:
        name = deployment_of(copy)
        if name in self._catalogue:
            self._watchers.post(name, self._conversations.frame(copy, name, frame))

    def _show(self, name: str) -> None:
        self.rollouts.notice(name)
        self.gateway.notice(name)
        self._post_state(name)
        if self._watchers.watched(name):
            self._watch_changed(name, True)

    def _post_state(self, name: str) -> None:
        if name in self._catalogue and self._watchers.watched(name):
            self._watchers.post(name, state_frame(self.describe(name)))

    def _watch_changed(self, name: str, on: bool) -> None:
        if name in self._catalogue:
            self._tasks.spawn(self._conversations.watch(name, on=on))


__all__ = ("NAME_RULE", "Deployments")
