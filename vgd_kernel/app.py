"""Wires the core and the features together: checks flows, starts runs, builds the `Platform`."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, NamedTuple, Self, TypeVar

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.planning.compile import compile_flow, flow_policy
from vgd_kernel.engine.planning.islands import HOLDING, Guarantees, Islands, choose_engines
from vgd_kernel.equipment import deployment_services as deployment_services
from vgd_kernel.equipment import make_services as make_services
from vgd_kernel.equipment import runtime_services, with_dataset_log
from vgd_kernel.feature import feature_of, parts
from vgd_kernel.model.checks.validation import check, placed, refuse
from vgd_kernel.model.errors import (
    FlowInvalidError,
    NodeConfigError,
    PlatformError,
    Problem,
)
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import Registry, has_type, installed
from vgd_kernel.services.confinement.config import Place
from vgd_kernel.services.confinement.entries import asked_by, confined
from vgd_kernel.services.contexts import ContextStores
from vgd_kernel.services.revisions import RevisionStore
from vgd_kernel.services.run_record import (
    FOLDER_VARIABLE,
    HistoryFactory,
    RunHistory,
)
from vgd_kernel.services.secrets import ExternalSecrets, SecretStore
from vgd_kernel.settings import (
    Settings,
    process_environment,
    read_settings,
    revisions_file,
    secrets_folder,
    state_folder,
    supplied_secrets,
    whole_environment,
)
from vgd_kernel.toolkit.js.fast_path import differences
from vgd_kernel.toolkit.python.garbage import without_collector
from vgd_kernel.toolkit.runtime.folders import FlowFolder
from vgd_kernel.toolkit.runtime.service_lookup import service_finder
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy
from vgd_kernel.toolkit.security.guard import Guard

if TYPE_CHECKING:
    from vgd_kernel.services.moves import Move
    from vgd_kernel.services.store import Store
    from vgd_kernel.system.sqlite import Sequencer

ServiceT = TypeVar("ServiceT")


def secret_store(registry: Registry) -> SecretStore:
    settings = read_settings(Path.cwd())
    return _local_secrets(settings, registry)


def _local_secrets(settings: Settings, registry: Registry) -> SecretStore:
    folder = secrets_folder(settings)
    return SecretStore(folder, registry, _external(settings), supplied=supplied_secrets())


def _external(settings: Settings) -> ExternalSecrets:
    return ExternalSecrets(settings.secrets, process_environment)


def check_flow(
    document: FlowDocument,
    registry: Registry,
    services: Mapping[type, Any] | None = None,
    *,
    is_local: bool = True,
) -> tuple[Problem, ...]:
    """Return all problems of a flow, including the code in its nodes, without starting it.

    ``services`` override the process's own. Only a local flow needs its secrets in this store.
    """
    problems = check(document, registry, service_finder({**runtime_services(), **(services or {})}))
    if differences(document):
        problems = (*problems, *engines_of(document, registry).warnings)
    if not is_local:
        return problems
    enabled = (entry for entry in document if not entry.get("d"))
    return (*problems, *secret_store(registry).missing(enabled))


def check_data(
    document: FlowDocument,
    registry: Registry,
    folder: RunFolder,
    policy: Policy = TRUSTED,
    environment: Mapping[str, str] | None = None,
) -> tuple[Problem, ...]:
    """Return the problems that only a flow's local files reveal, such as unknown columns.

    The problems quote the files, so the caller must be allowed to read them. It takes time, and the
    files may differ by the time of a run, so it belongs in neither a run nor a deployment.

    Args:
        folder: The base of relative paths.
        policy: Limits which files are read, as does the flow's own sandbox.
        environment: The variables; by default, those of the process.
    """
    checks = [
        part.check
        for part in parts("data_checks")
        if any(has_type(entry, name) for entry in document for name in part.NODE_TYPES)
    ]
    if not checks:
        return ()
    try:
        policy = asked_by(document, policy)
    except NodeConfigError:
        return ()  # an invalid sandbox allows nothing
    variables = process_environment() if environment is None else environment
    plan = compile_flow(document, registry, policy.visible(variables))
    folder.on_warning = lambda text: None  # a run reports them
    services = {**runtime_services(), FlowFolder: folder}
    service = service_finder({**services, Guard: PolicyGuard(policy, service_finder(services))})
    problems = (problem for check_files in checks for problem in check_files(plan, service))
    return tuple(placed(problem, document, registry) for problem in problems)


def engines_of(
    document: FlowDocument,
    registry: Registry,
    *,
    is_deployed: bool = False,
    is_confined: bool = False,
) -> Islands:
    """Return the part of a flow that this machine would run in Node-RED's runtime."""
    plan = compile_flow(document, registry, process_environment())
    is_confined = is_confined or flow_policy(plan, TRUSTED).confined
    guarantees = Guarantees(is_confined, keeps_state=is_deployed, is_deployed=is_deployed)
    return choose_engines(plan, guarantees, runtime_services())


def deployment_warnings(document: FlowDocument, registry: Registry) -> list[Problem]:
    """Return warnings about differences from Node-RED that arise only when a flow is deployed."""
    if not any(entry["type"] == "function" or entry["type"] in HOLDING for entry in document):
        return []
    everywhere = engines_of(document, registry).warnings
    deployed = engines_of(document, registry, is_deployed=True).warnings
    return [warning for warning in deployed if warning not in everywhere]


def sandbox_warnings(document: FlowDocument, registry: Registry) -> list[Problem]:
    """Return warnings about differences from Node-RED that a deployment has only in a sandbox."""
    if not differences(document):
        return []
    free = engines_of(document, registry, is_deployed=True).warnings
    sandboxed = engines_of(document, registry, is_deployed=True, is_confined=True).warnings
    return [warning for warning in sandboxed if warning not in free]


def under_policy(document: FlowDocument, place: Place) -> FlowDocument:
    """Add a sandbox node to a flow if the settings require a sandbox where it will run."""
    policy = read_settings(Path.cwd()).sandbox.policy(place)
    return (
        FlowDocument(confined(document.entries(), policy, place)) if policy.confined else document
    )


def types_for(
    document: FlowDocument, file: Path | None, place: Place = "imported", *, may_run: bool = False
) -> Registry:
    """Return the node types of a flow file, with its folder's unless the flow is sandboxed."""
    if read_settings(Path.cwd()).sandbox.policy(place).confined:
        return installed().without_folder()
    folder = Path.cwd() if file is None else file.parent.resolve()
    return installed().in_folder(folder, document, may_run=may_run)


def open_revisions(settings: Settings | None = None) -> RevisionStore:
    """Open the revisions of flow files of this user.

    Raises:
        PlatformError: The file cannot be used.
    """
    return RevisionStore(revisions_file(settings or read_settings(Path.cwd())))


def job_history(document: FlowDocument, registry: Registry) -> RunHistory | None:
    """Return the history recorder for a flow, if this process is part of a job's run."""
    folder = whole_environment().get(FOLDER_VARIABLE)
    if not folder or not Path(folder).is_dir():
        return None
    create: HistoryFactory = runtime_services()[HistoryFactory]
    return create(Path(folder), document, registry)


async def start_run(
    document: FlowDocument,
    registry: Registry,
    options: RunOptions | None = None,
    *,
    state: Path | None = None,
    history: RunHistory | None = None,
) -> Run:
    """Start a flow in this process with all services and the process's environment.

    Args:
        options: The run options. Services and context stores are filled in, and its environment
            overrides the process's.
        state: The file or folder that persists node state and context between runs.
        history: Records what each node does; see `job_history`.

    Raises:
        FlowInvalidError: No node could start, or with ``strict`` not all of them. Nothing runs.
        PlatformError: The stored state cannot be read.
    """
    settings = read_settings(Path.cwd())
    folder = state_folder(settings, Path.cwd())
    entries = document.entries()
    secrets = _local_secrets(settings, registry)
    resolved = await asyncio.to_thread(secrets.inject, entries)
    stores = await ContextStores.open(settings.context, folder)
    persister = None
    try:
        persister = None
        if state is not None:
            from vgd_kernel.services.contexts import FilePersister  # few runs save their state

            persister = await asyncio.to_thread(FilePersister, state)
        requested = options or RunOptions()
        effective = replace(
            stores.options(requested),
            services={**runtime_services(), **requested.services},
            environment={
                **asked_by(entries).visible(process_environment()),
                **requested.environment,
            },
            persister=persister,
            on_stopped=stores.close,
        )
        effective = with_dataset_log(effective)
        effective = effective if history is None else history.added_to(effective)
        started = document if resolved == entries else FlowDocument(resolved)
        run = await start(started, registry, effective)
    except BaseException:
        if persister is not None:
            await persister.end()
        await stores.close()
        raise
    try:
        wrong = {problem.node for problem in run.problems if problem.severity == "error"}
        nothing_runs = run.counters().keys() <= wrong
        refuse(run.problems, strict=effective.strict or nothing_runs)
    except FlowInvalidError:
        await run.stop()
        raise
    return run


class Hooks(NamedTuple):
    """The optional lifecycle hooks that ``setup(platform)`` in a feature's ``server.py`` returns.

    The three start hooks run in rounds, each round in the order of ``requires``. The stop hooks and
    `follow_move` run in the reverse order. Stop hooks also run on a platform that never started.

    Attributes:
        before_start: Runs before any feature has started.
        start: Resumes the stored work.
        after_start: Runs when all features have started.
        drain: Lets running work finish before a planned stop.
        before_stop: Runs before any feature has stopped.
        stop: Stops the feature's work. Stored work resumes on the next start.
        follow_move: Updates the references to a file or folder that has moved.
        has_work: Returns whether the server must not be shut down as idle.
    """

    before_start: Callable[[], Awaitable[object] | None] | None = None
    start: Callable[[], Awaitable[object] | None] | None = None
    after_start: Callable[[], Awaitable[object] | None] | None = None
    drain: Callable[[], Awaitable[object]] | None = None
    before_stop: Callable[[], Awaitable[object]] | None = None
    stop: Callable[[], Awaitable[object]] | None = None
    follow_move: Callable[[Move], Awaitable[object]] | None = None
    has_work: Callable[[], bool] | None = None


class Platform:
    """The server side of all features over one state folder, in whichever process starts it.

    Features add their services with `provide`, and find those of others by class, as in
    ``platform[Deployments]``. A feature whose ``is_in_use(platform)`` returns false has no stored
    work to resume, so it is set up only when one of its services is first requested.

    Attributes:
        settings: See `vgd_kernel.settings`.
        root: The resolved root folder of notebooks and flows.
        notebook_environment: The variables with which job notebooks find this server.
        options: Extra constructor arguments, for the features that use them.
        secrets: The secrets that nodes get when they start.
        standing: Tracks which users' deployments and jobs are still allowed to run.
        servers: Returns the servers that share the state. Empty for a single server.
    """

    def __init__(
        self,
        settings: Settings,
        root: Path,
        *,
        notebook_environment: Mapping[str, str] | None = None,
        sequencer: Sequencer | None = None,
        store: Store | None = None,
        **options: Any,
    ) -> None:
        """Open the state folder and set up the features; `start` does the rest.

        Args:
            settings: See `vgd_kernel.settings`.
            root: Folder that notebooks and flows are below; workers run in it.
            notebook_environment: Variables for notebooks that jobs run, to find this server.
            sequencer: Commits on several servers; None with one.
            store: The state folder, if the caller has opened it already.
            **options: For features, such as the ``cluster`` that workers come from.

        Raises:
            PlatformError: Another process holds the state folder, or it cannot be read.
        """
        # a process that only runs flows starts without these
        from vgd_kernel.services.rights.job_owners import JobOwners
        from vgd_kernel.services.states.relocation import settle
        from vgd_kernel.services.store import Store

        self.settings, self.root, self.options = settings, root.resolve(), options
        self.notebook_environment = dict(notebook_environment or {})
        folder = state_folder(settings, root)
        if store is None:
            settle(folder, root, revisions_file(settings))
            store = Store(folder, sequencer=sequencer)
        self.store = store
        self.revisions = open_revisions(settings)
        self.secrets = SecretStore(secrets_folder(settings), installed(), _external(settings))
        self.standing = JobOwners(folder, settings.rights)
        self.servers: Callable[[], list[dict[str, Any]]] = list
        self._services: dict[type, Any] = {}
        self._hooks: list[Hooks] = []
        self._deferred: dict[str, ModuleType] = {}  # `server` parts, by feature
        with without_collector():
            for part in parts("server"):
                if hasattr(part, "is_in_use") and not part.is_in_use(self):
                    self._deferred[feature_of(part.__name__)] = part
                else:
                    self._hooks.append(part.setup(self))

    def provide(self, **services: object) -> None:
        """Make services available by their classes, and as attributes by their names."""
        vars(self).update(services)
        self._services.update({type(service): service for service in services.values()})

    def __getitem__(self, kind: type[ServiceT]) -> ServiceT:
        """Return the service of a class that a feature has provided."""
        owner = feature_of(kind.__module__)
        if part := self._deferred.pop(owner, None):
            self._hooks.append(part.setup(self))
        if kind not in self._services:
            advice = f'Add "{owner}" to `requires` of the feature that uses it, or pass'
            raise PlatformError(
                f"No feature has provided {kind.__name__} yet. {advice if owner else 'Pass'} it to "
                "platform.provide() first."
            )
        service: ServiceT = self._services[kind]
        return service

    async def start(self) -> Self:
        """Resume what was running before."""
        for round in ("before_start", "start", "after_start"):
            await _run_hooks(self._hooks, round)
        return self

    async def migrate(self, kind: str, steps: Sequence[Callable[[Platform], None]]) -> None:
        """Run a feature's pending migrations, in ``before_start``; see `Database.migrate_data`."""
        await asyncio.to_thread(self.store.database.migrate_data, kind, steps, self)

    async def follow_move(self, move: Move) -> None:
        """Update all references to a file or folder that has moved."""
        await asyncio.to_thread(self.revisions.follow_move, move.old, move.new)
        await _run_hooks(self._hooks[::-1], "follow_move", move)

    def has_work(self) -> bool:
        """Return whether a deployment is running, or a job is running or waiting."""
        return any(hooks.has_work() for hooks in self._hooks if hooks.has_work)

    async def drain(self) -> None:
        """Let running work finish, for a limited time. Call `stop` next."""
        await _run_hooks(self._hooks[::-1], "drain")

    async def stop(self) -> None:
        """Stop runs and local workers. The desired state is stored, and resumes on restart."""
        for round in ("before_stop", "stop"):
            await _run_hooks(self._hooks[::-1], round)
        self.revisions.close()
        self.store.close()


async def _run_hooks(features: list[Hooks], name: str, *arguments: object) -> None:
    for hooks in features:
        hook = getattr(hooks, name)
        if hook is not None and (pending := hook(*arguments)) is not None:
            await pending
