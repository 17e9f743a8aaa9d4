"""`Runtime`, which loads, deploys, starts and stops the flows of one file.

It holds the flows without their credentials, the revision, the current run and the desired state.
Deployments are serialized, and each is saved before it starts.
"""

import asyncio
import hashlib
import logging
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Literal, Protocol

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.lifecycle.gc_control import collector
from vgd_kernel.engine.state.change_tracker import Persister
from vgd_kernel.features.community.credential_updates import CredentialsFile
from vgd_kernel.features.nodered.runtime.credential_store import Vault
from vgd_kernel.features.nodered.runtime.entries import read_entries
from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.features.nodered.runtime.events import RuntimeEvents
from vgd_kernel.features.nodered.runtime.files import RuntimeFiles
from vgd_kernel.features.nodered.runtime.typed_secrets import as_credentials, runs_on_node_red
from vgd_kernel.model.errors import FlowInvalidError, FlowSyntaxError, VgdError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.migrations import migrated
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.editor_actions import accepted
from vgd_kernel.services.json_text import write_json
from vgd_kernel.services.secrets.credentials import CredentialSet
from vgd_kernel.services.secrets.intake import marked
from vgd_kernel.toolkit.security.literal_secrets import references_in

logger = logging.getLogger(__name__)

DeployKind = Literal["full", "flows", "nodes"]
State = Literal["start", "stop"]

STATE_KEY = "runtimeFlowState"
"""The config key that persists the desired state."""


class ProcessPool(Protocol):
    """Runs flows in several processes; see `vgd_kernel.features.nodered.processes`."""

    async def start(self, document: FlowDocument, registry: Registry, options: RunOptions) -> Run:
        """Start a flow, as `vgd_kernel.engine.start` does."""

    async def context(self, query: Any) -> dict[str, Any] | None:
        """Run a ``ContextQuery`` in a child; return None if the context is in this process."""

    async def readings(self) -> dict[int, dict[str, Any]]:
        """Return the ``process`` and ``run`` metrics of each child that responds."""

    def numbers(self) -> list[int]:
        """Return the numbers of the child processes."""

    def number_of(self, id: str) -> int:
        """Return the number of the process that has a node or scope; 0 for the main one."""

    async def inspect(self, number: int, question: str, args: Mapping[str, Any]) -> Any:
        """Return a child's response to an editor request, or raise `FlowError`."""

    def set_debug_wanted(self, is_wanted: bool) -> None:
        """Set whether any client is viewing debug messages."""

    def describe(self) -> dict[str, Any]:
        """Return the child processes with their tabs, and why tabs stay together, as JSON."""


class Runtime:
    """Runs one flows file. Call all methods on one event loop.

    Attributes:
        vault: Stores the credentials.
        state: The desired state.
        run: The current run; None when stopped.
        last_run: The current or last run, whose contexts remain readable after it stops.
        events: Dispatches the events of all runs.
        pool: Runs the flows in several processes; None for a single process.
    """

    def __init__(
        self,
        files: RuntimeFiles,
        vault: Vault,
        registry: Registry,
        options: RunOptions,
        *,
        keep: Callable[[], Persister] | None = None,
        pool: ProcessPool | None = None,
    ) -> None:
        """Configure the runtime, replacing the observer in ``options``; `open` starts it.

        ``keep`` is a blocking factory for the object that persists a run's state.
        """
        self.registry = registry
        self.vault = vault
        self.pool = pool
        self.credentials = CredentialSet(registry)
        self._flows = HeldFlows([])
        self.state: State = "stop"
        self.run: Run | None = None
        self.deploy_warning = ""
        self.last_run: Run | None = None
        self.events = RuntimeEvents(self)
        self._files = files
        self._options = replace(
            options, observer=self.events, services={**options.services, CredentialsFile: self}
        )
        self._typed: set[str] = set()  # secrets stored as literals in the file
        self._renewed: dict[str, Any] = {}
        self._saving_renewed: asyncio.Task[None] | None = None
        self._snapshot: Mapping[str, Any] | None = options.snapshot
        self._keep = keep
        self._lock = asyncio.Lock()

    async def open(self) -> None:
        """Read the files and start the flows.

        Raises:
            FlowSyntaxError: A file is not what it should be; nothing was changed.
            CredentialsError: The secret is wrong.
            PlatformError: A file cannot be read or written.
        """
        stopped = await self._load()
        if stopped:
            logger.info("Stopped flows")
        else:
            self.state = "start"
            await self._begin("full")
        self.events.notify("runtime-deploy", {"revision": self.revision})

    async def close(self) -> None:
        async with self._lock:
            if self.run is not None:
                logger.info("Stopping flows")
                await self._end(is_final=True)
                logger.info("Stopped flows")
        if self._saving_renewed is not None:
            await self._saving_renewed

    def renew(self, id: str, values: dict[str, Any], *, is_running: bool) -> bool:
        """Store the credentials that a package has changed; see `CredentialsFile`."""
        entry = self.entry(id)
        if marked(entry) if entry else is_running:  # in the secret store, or in a subflow instance
            return False
        self._renewed[id] = values
        if self._saving_renewed is None or self._saving_renewed.done():
            self._saving_renewed = asyncio.create_task(self._save_renewed())
        return True

    def credentials_of(self, id: str) -> dict[str, Any]:
        return dict(self._renewed.get(id, self.credentials.values.get(id, {})))

    async def _save_renewed(self) -> None:
        async with self._lock:
            while self._renewed:
                self.credentials.replace(self._renewed)
                self._renewed.clear()
                try:
                    await asyncio.to_thread(self.vault.save, self.credentials.values)
                except VgdError as error:
                    logger.error("Renewed credentials are unsaved until the next deploy: %s", error)

    async def deploy(
        self,
        entries: Any,
        *,
        kind: DeployKind = "full",
        credentials: Mapping[str, Any] | None = None,
        revision: str | None = None,
        respects_file: bool = False,
    ) -> str:
        """Replace the flows, and restart them if they are running.

        Args:
            entries: The new flows, which the runtime validates and takes ownership of.
            kind: Selects the nodes that restart.
            credentials: All credentials, plain or encrypted; None uses those in the entries.
            revision: The revision that the flows are based on, which must be the current one.
            respects_file: Refuse if another program has changed the flows file, and keep it
                readable for Node-RED, which cannot resolve references to secrets.

        Returns:
            The new revision.

        Raises:
            RefusedError: The flows are invalid or outdated, or credentials cannot be decrypted.
            PlatformError: The flows cannot be saved; nothing was changed.
        """
        async with self._lock:
            if revision is not None:
                self.check_revision(revision)
            references = await asyncio.to_thread(self._check_file) if respects_file else None
            return await self._deploy(entries, kind, credentials, references, muted=False)

    def check_revision(self, revision: str) -> None:
        """Raise `RefusedError` unless a revision is the current one."""
        if revision != self.revision:
            raise RefusedError(
                f"The flows have changed since revision {revision}; the current revision is "
                f"{self.revision}. Reload them and apply the change again.",
                status=409,
                code="version_mismatch",
            )

    def _check_file(self) -> set[str]:
        """Return the secret references in the flows file; refuse if it was modified."""
        if not self._files.flows.exists():
            return set()
        entries, secrets = self._read_flows(), self.credentials.copy()
        on_disk = secrets.with_literals(secrets.take(entries, forget=False))
        if on_disk != self.credentials.with_literals(self.entries):
            raise RefusedError(
                f"Another program has changed {self._files.flows.name}. Reload the file, which "
                "restarts the flows, and deploy again.",
                status=409,
                code="file_changed",
            )
        return set(references_in(entries))

    async def edit(self, change: Callable[[list[Entry]], list[Entry]]) -> str:
        """Deploy a function's result, as a quiet ``flows`` deployment; return the revision.

        Raises:
            RefusedError: The function raises it, or its result is invalid.
            PlatformError: The flows cannot be saved; nothing was changed.
        """
        async with self._lock:
            return await self._deploy(change(self.entries), "flows", None, muted=True)

    async def _deploy(
        self,
        entries: Any,
        kind: DeployKind,
        credentials: Mapping[str, Any] | None,
        references: Container[str] | None = None,
        *,
        muted: bool,
    ) -> str:
        before, secrets = self._flows, self.credentials.copy()
        try:
            checked = accepted(entries)
        except FlowSyntaxError as error:
            raise RefusedError(str(error)) from None
        if credentials:
            secrets.replace(self.vault.open(dict(credentials))[0])
        is_shared = self._files.is_node_reds
        if is_shared or references is not None:
            checked = [
                as_credentials(
                    entry, before.by_id.get(entry["id"], {}), secrets.values.get(entry["id"], {})
                )
                for entry in checked
            ]
        flows = HeldFlows(secrets.take(checked))
        names = flows.references(secrets)
        if references is None and names:
            references = (before.references(self.credentials) if is_shared else names) - self._typed
        typed = {name for name in names if name not in (references or ())}
        if typed:
            referring = (flows.by_id[id] for id in secrets.referring if id in flows.by_id)
            portable = [each for each in referring if runs_on_node_red(each, self.registry)]
            typed.intersection_update(references_in(portable))
        references = names - typed if typed else None
        await asyncio.to_thread(self._save, secrets, flows.entries, references)
        self._flows, self.credentials, self._typed = flows, secrets, typed
        if self.state == "start":
            await self._restart(kind, muted=muted)
        else:
            logger.info("Updated flows")
        self.events.notify("runtime-deploy", {"revision": self.revision})
        return self.revision

    def _save(
        self, secrets: CredentialSet, entries: list[Entry], references: Container[str] | None
    ) -> None:
        """Save the flows, and the credentials if they have changed."""
        if secrets.dirty:
            self.vault.save(secrets.values)
            secrets.dirty = False
        if references is not None:
            entries = secrets.with_literals(entries, references)
        self._files.write(self._files.flows, entries)

    async def reload(self) -> str:
        """Reread the files, restart all flows, and return the revision.

        Raises:
            RefusedError: A file is invalid; the flows keep running unchanged.
        """
        async with self._lock:
            try:
                await self._load()
            except FlowSyntaxError as error:
                raise RefusedError(str(error)) from None
            if self.state == "start":
                await self._restart("full", loaded=True)
            self.events.notify("runtime-deploy", {"revision": self.revision})
            return self.revision

    async def set_state(self, state: State) -> None:
        """Start or stop the flows, unless they are already in that state."""
        async with self._lock:
            await asyncio.to_thread(self._files.remember, STATE_KEY, state)
            if state == self.state:
                return
            self.state = state
            if state == "start":
                await self._begin("full")
            else:
                logger.info("Stopping flows")
                await self._end()
                logger.info("Stopped flows")

    @property
    def options(self) -> RunOptions:
        return self._options

    @property
    def queued(self) -> int:
        """How many messages wait in the flows."""
        return 0 if self.run is None else self.run.queued

    @property
    def entries(self) -> list[Entry]:
        """The flows, without credentials. The list is replaced, never mutated."""
        return self._flows.entries

    @property
    def revision(self) -> str:
        """Digest of the flows, 64 hex digits."""
        return self._flows.revision

    def entry(self, id: str) -> Entry | None:
        """Return the entry with an id, without credentials."""
        return self._flows.by_id.get(id)

    async def _load(self) -> bool:
        """Read the files; return whether the flows shall stay stopped."""
        entries, values, changed, state = await asyncio.to_thread(self._read)
        secrets = CredentialSet(self.registry, values)
        secrets.from_store = self.credentials.from_store
        taken = secrets.take(entries, forget=False)
        if secrets.dirty and any(entry.get("credentials") for entry in entries):
            logger.warning(
                "%s contains credentials in plain text; the next deployment will move them to %s",
                self._files.flows,
                self._files.credentials.name,
            )
        if values and self.vault.kind == "system":
            text = "Credentials are encrypted with a generated secret that is stored in %s; set %s"
            logger.info(text, self._files.config.name, "VGD_CREDENTIAL_SECRET to use your own")
        secrets.dirty = secrets.dirty or changed
        self._flows, self.credentials = HeldFlows(taken), secrets
        names = self._flows.references(secrets)
        self._typed = names and names - set(references_in(entries))
        return bool(state == "stop")

    def _read(self) -> tuple[list[Entry], dict[str, Any], bool, Any]:
        """Return the flows, the credentials, whether those need saving again, and the state."""
        return self._read_flows(), *self.vault.load(), self._files.remembered(STATE_KEY)

    def _read_flows(self) -> list[Entry]:
        data = self._files.read(self._files.flows, read_entries)
        if data is None:
            logger.info("Creating new flow file")
            self._files.write(self._files.flows, [])
        if isinstance(data, dict) and isinstance(data.get("flows"), list):
            data = data["flows"]
        return accepted([] if data is None else data)

    async def _restart(
        self, kind: DeployKind, *, muted: bool = False, loaded: bool = False
    ) -> None:
        """Deploy the current flows to the run; unaffected nodes keep running."""
        what = "flows" if kind == "full" else f"modified {kind}"
        run = self.run
        if not muted:
            logger.info("Stopping %s", what)
        known = set(run.problems) if run is not None else set()
        if run is not None:
            try:
                deployed = await run.deploy(self._flows.document(self.credentials), kind)
            except FlowInvalidError:  # `_begin` reports it
                await self._end()
            except Exception:  # engine boundary: log it and restart everything
                logger.exception("The deployment failed; restarting all flows")
                await self._end()
            else:
                self.deploy_warning = deployed.warning
                self.events.stopped(deployed.stopped)
                collector.freeze_deployed(len(deployed.stopped), run.node_count)
        if not muted:
            logger.info("Stopped %s", what)
        if not loaded:
            logger.info("Updated flows")
        if self.run is None:
            await self._begin(kind, muted=muted)
            return
        if not muted:
            logger.info("Starting %s", what)
        self.events.log_problems(p for p in self.run.problems if p not in known)
        await self.run.wait_listening()
        self.events.notify("runtime-state", {"state": "start", "deploy": True})
        if not muted:
            self.run.shared_state.readiness.when_loaded(partial(logger.info, "Started %s", what))

    async def _begin(self, kind: DeployKind, *, muted: bool = False) -> None:
        what = "flows" if kind == "full" else f"modified {kind}"
        if not muted:
            logger.info("Starting %s", what)
        self.last_run = None  # its memory is needed
        persister = None if self._keep is None else await asyncio.to_thread(self._keep)
        options = replace(self._options, snapshot=self._snapshot, persister=persister)
        begin = start if self.pool is None else self.pool.start
        try:
            self.run = await begin(self._flows.document(self.credentials), self.registry, options)
        except FlowInvalidError as error:
            if persister is not None:
                await persister.end()
            self.events.refused(error.problems)
            logger.error("The flows were not started because strict mode is on:\n%s", error)
            return
        self.last_run = self.run
        self.events.log_problems(self.run.problems)
        await self.run.wait_listening()
        self.events.notify("runtime-state", {"state": "start"})
        if not muted:
            self.run.shared_state.readiness.when_loaded(partial(logger.info, "Started %s", what))

    async def _end(self, *, is_final: bool = False) -> None:
        run, self.run = self.run, None
        if run is not None:
            await run.stop()
            if not is_final:  # Node-RED also drops held messages
                self._snapshot = run.contexts.snapshot(held=False)
            self.events.notify("runtime-state", {"state": "stop"})


class HeldFlows:
    """An immutable version of a runtime's flows, without their credentials.

    Attributes:
        revision: The SHA-256 digest of their compact JSON, as 64 hex digits.
    """

    def __init__(self, entries: list[Entry]) -> None:
        self.entries = entries
        self.by_id = _by_id(entries)
        self.revision = hashlib.sha256(write_json(entries)).hexdigest()

    def references(self, credentials: CredentialSet) -> set[str]:
        """Return the names of the secrets that their fields refer to."""
        referring = (self.by_id.get(id) for id in credentials.referring)
        return set(references_in([entry for entry in referring if entry]))

    def document(self, credentials: CredentialSet) -> FlowDocument:
        """Return the flows with their credentials, as a run takes them."""
        has_secrets = credentials.values or credentials.referring
        entries = credentials.give(self.entries) if has_secrets else self.entries
        return FlowDocument.adopt(_by_id(migrated(entries)))


def _by_id(entries: Sequence[Entry]) -> dict[str, Entry]:
    return {entry["id"]: entry for entry in entries}
