"""Runs notebooks and flows, each in a process that can be stopped with its descendants."""

import asyncio
import json
import re
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.jobs.notebook_secrets import secrets_in, shown
from vgd_kernel.features.jobs.running import OnProgress, Outcome, written
from vgd_kernel.features.jobs.running.cluster_runs import ClusterRuns
from vgd_kernel.features.jobs.running.environments import JobEnvironment
from vgd_kernel.features.jobs.running.flow_parameters import read_flow
from vgd_kernel.features.jobs.running.folder import (
    APPENDS,
    FILLS_VARIABLE,
    KERNEL_START_VARIABLE,
    NOTEBOOK_VARIABLE,
    RECORD_PANDAS_VARIABLE,
    RETRIED,
    RETRY_VARIABLE,
    SECRETS_VARIABLE,
    SERIES,
    TYPED_FIELDS_VARIABLE,
    WITH_TABLES,
    begin_appends,
    files_of,
    repeat_warning,
)
from vgd_kernel.features.jobs.running.kernels import kernel_of
from vgd_kernel.features.jobs.running.node_types import text_for_worker
from vgd_kernel.features.jobs.running.notebook_parameters import executed_name
from vgd_kernel.features.jobs.running.orders import BUNDLE_PATH, Order
from vgd_kernel.features.jobs.running.parameters import TargetError, failure_of
from vgd_kernel.features.jobs.running.process import ActiveRun, RunProcessPool, carry_out
from vgd_kernel.features.jobs.running.results import RESULTS, masked_names
from vgd_kernel.features.jobs.running.targets import FLOW, run_kind_of, typed_values
from vgd_kernel.features.jobs.settings import KERNEL_START_S
from vgd_kernel.features.tables import preloading
from vgd_kernel.model.document.expand import STATUS_TYPE, SUBFLOW_PREFIX, expand
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import installed
from vgd_kernel.model.services import DUE_PARAMETER_VARIABLE, DUE_TIME_VARIABLE, RESUMED_SINCE
from vgd_kernel.services.run_record import (
    APPENDS_VARIABLE,
    DATASETS_VARIABLE,
    HISTORY,
    read_record,
    write_record,
)
from vgd_kernel.system.host import CAN_FORK_LIBRARIES
from vgd_kernel.system.live_files import file_digest
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.python.environment import Entries, declarations
from vgd_kernel.toolkit.runtime.append_log import UNKNOWN, add_warning, store
from vgd_kernel.toolkit.runtime.datasets import DATASETS, NEW_ATTEMPT, append_lines
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS, WATERMARKS_VARIABLE
from vgd_kernel.toolkit.security.literal_secrets import reference_to
from vgd_kernel.toolkit.security.redaction import as_typed, conceal, field_key
from vgd_kernel.toolkit.telemetry.tracing import TRACE_VARIABLE
from vgd_kernel.toolkit.values.serialize import to_jsonable

if TYPE_CHECKING:
    from vgd_kernel.features.jobs.running.series import Series, WarmParents

NOTEBOOK_COMMAND = (
    sys.executable, "-P", "-m", "vgd_kernel.features.jobs.running.notebook_process",
)  # fmt: skip
"""Starts the process of a notebook; ``-P`` keeps its working directory from hiding modules."""

_NAMED_SECRET = re.compile(r"""\bsecret\((?:name=)?(?:\\"|')([\w.-]+)""")
"""A call of ``vgd.secret`` in a notebook's JSON."""

PASSIVE_TYPES = frozenset({
    "catch", "complete", "debug", "junction", "link call", "link in", "link out", "status",
    STATUS_TYPE,
})  # fmt: skip
"""Nodes that only pass on or show what other nodes do."""


class Runner:
    """The `JobRunner` of the platform.

    Attributes:
        give: Adds its secrets to a flow that is sent to a worker.
        cache: The cache for building Python environments; without it, each run builds its own.
    """

    def __init__(
        self,
        flow_command: Sequence[str],
        environment: Mapping[str, str],
        cluster: ClusterRuns | None = None,
    ) -> None:
        """Start flows with ``flow_command``; without a ``cluster``, placements are ignored."""
        self._flow_command = flow_command
        self._processes = RunProcessPool(environment)
        self._warm_parents: WarmParents | None = None
        self._prestarting: asyncio.Task[None] | None = None
        self._environment = environment
        self._cluster = cluster
        self.on_start: Callable[[ActiveRun], None] = lambda active: None
        self.give: Callable[[list[Entry]], list[Entry]] = list
        self.cache: Cache | None = None
        self._kernel_start_s = int(environment.get(KERNEL_START_VARIABLE) or KERNEL_START_S)

    async def run(
        self,
        target: Path,
        parameters: Mapping[str, Any],
        *,
        run: str,
        folder: Path,
        progress: OnProgress,
        placement: Placement | None = None,
        resume: str | None = None,
        kernel: str = "",
        traceparent: str = "",
        variables: Mapping[str, str] | None = None,
        source: Path | None = None,
        sandbox: Mapping[str, Any] | None = None,
    ) -> Outcome:
        variables = dict(variables or {})
        series = variables.pop(SERIES, "")
        retried = variables.get(RETRY_VARIABLE)
        fills = variables.get(FILLS_VARIABLE, "").split()
        prepared = await asyncio.to_thread(
            _prepare, target, parameters, run, folder, resume, kernel, source, retried, fills
        )
        prepared.environment.update(variables)
        if RETRY_VARIABLE in variables:
            prepared.task["is_retry"] = True
        if bundle := prepared.environment.pop(BUNDLE_PATH, ""):
            prepared.task["bundle"] = bundle
        has_consent, own = bool(placement and placement.bring_packages), None
        if has_consent:  # also for the flows that a notebook runs
            variables = {**variables, "VGD_BRING_PACKAGES": "true"}
            prepared.environment.update(variables)
        if self.cache is not None and declarations(prepared.entries):
            own = JobEnvironment(self.cache, prepared.entries, progress, has_consent)
        prepared.task["is_step"] = APPENDS_VARIABLE in prepared.environment
        appends = {**prepared.environment, **self._environment}.get(APPENDS_VARIABLE)
        appends = appends or str(prepared.folder / APPENDS)
        prepared.environment[APPENDS_VARIABLE] = appends if sandbox is None else ""
        is_job = DUE_TIME_VARIABLE in {**self._environment, **prepared.environment}
        if is_job and not prepared.task["is_step"]:  # a step inherits the variable
            prepared.environment[WATERMARKS_VARIABLE] = str(prepared.folder / WATERMARKS)
        records = [str(prepared.folder / DATASETS)]
        if prepared.task["is_step"]:  # its own record serves the runs that reuse it
            records += json.loads(self._environment.get(DATASETS_VARIABLE) or "[]")
        prepared.environment[DATASETS_VARIABLE] = json.dumps(records)
        if sandbox is not None:
            prepared.environment[WATERMARKS_VARIABLE] = ""
            prepared.task["sandbox"] = sandbox
        if traceparent:
            prepared.environment[TRACE_VARIABLE] = traceparent
        outcome, error = Outcome(), "The run was canceled."
        active = ActiveRun(run)
        self.on_start(active)
        try:
            if self._cluster is not None and placement is not None and placement.names_a_worker:
                order = await asyncio.to_thread(_order, prepared, resume, variables, self.give)
                if own is not None:
                    everything = {**self._environment, **prepared.environment}
                    order = replace(
                        order, bundle=await own.bundle(Path(order.target).parent, everything)
                    )
                results = await self._cluster.carry_out(order, placement, progress, own)
            else:
                if own is not None:
                    prepared.task["bundle"] = await own.build_here()
                results = await self._run_locally(prepared, progress, active, series)
            files = await asyncio.to_thread(files_of, prepared.folder)
            others = [file for file in files if file != prepared.output]
            masked = {name: to_jsonable(results[name], numbers="kept") for name in results}
            unmasked = {name: results[name] for name in masked_names(masked)}
            outcome, error = Outcome(prepared.output, masked, others, unmasked), ""
        except VgdError as failure:
            error = str(failure)
            prepared.record["failure"] = failure_of(failure)  # a worker's server reads it there
            raise
        finally:
            active.ended_s = time.monotonic()
            took_s = round(time.time() - prepared.record["started"], 3)
            ended = {"duration_s": took_s, "error": error, "results": outcome.results}
            write_record(prepared.folder, prepared.record | ended)
        return outcome

    async def _run_locally(
        self, prepared: _Prepared, progress: OnProgress, active: ActiveRun, series_id: str
    ) -> dict[str, Any]:
        environment = {**self._environment, **prepared.environment}
        task = {
            **prepared.task,
            "kernel_start_s": self._kernel_start_s,
            "due_parameter": environment.get(DUE_PARAMETER_VARIABLE, ""),
        }
        if environment.get(RECORD_PANDAS_VARIABLE) and not task["is_step"]:  # a step inherits it
            task["record_pandas"] = True
        series = await self._series(series_id, prepared) if series_id else None
        task["is_in_series"] = series is not None
        return await carry_out(
            series or self._processes,
            NOTEBOOK_COMMAND if prepared.output else self._command_for(prepared.entries),
            task,
            folder=prepared.folder,
            environment=prepared.environment,
            progress=progress,
            active=active,
            on_imports=series.learn if series else lambda imports: None,
        )

    async def _series(self, id: str, prepared: _Prepared) -> Series | None:
        """Return the series of a run, unless it must start cold."""
        task = prepared.task
        if not (CAN_FORK_LIBRARIES and prepared.output) or "sandbox" in task:
            return None
        # the record of a file trigger's run counts the programs that it starts
        is_recorded = await asyncio.to_thread((prepared.folder / written.WRITTEN).exists)
        if is_recorded or written.VARIABLE in self._environment:
            return None
        try:
            digest = await asyncio.to_thread(file_digest, Path(task["source"]))
        except OSError:  # the run reports that
            return None
        if self._warm_parents is None:
            from vgd_kernel.features.jobs.running.series import WarmParents

            self._warm_parents = WarmParents(self._processes, self._environment)
        return self._warm_parents.series((id, task["target"], task["kernel"], digest))

    def _command_for(self, entries: Entries) -> Sequence[str]:
        with_tables = (*self._flow_command, WITH_TABLES)
        # A new process is faster without the option, since it imports only what the flow needs.
        is_waiting = self._processes.has_waiting(with_tables)
        return with_tables if is_waiting and _may_preload_tables(entries) else self._flow_command

    def expect(self, targets: Sequence[Path]) -> None:
        flows = [target for target in targets if target.name.endswith(FLOW)]
        self._processes.expect(NOTEBOOK_COMMAND, len(targets) - len(flows))
        self._cancel_prestarting()
        if flows:
            self._prestarting = asyncio.create_task(self._prestart_flows(flows))

    async def _prestart_flows(self, flows: Sequence[Path]) -> None:
        with_tables = await asyncio.to_thread(sum, map(_is_table_flow, flows))
        self._processes.expect((*self._flow_command, WITH_TABLES), with_tables)
        self._processes.expect(self._flow_command, len(flows) - with_tables)

    def _cancel_prestarting(self) -> None:
        if self._prestarting is not None:
            self._prestarting.cancel()

    async def close(self) -> None:
        self._cancel_prestarting()
        await self._processes.close()
        if self._warm_parents is not None:
            await asyncio.to_thread(self._warm_parents.close)


def _is_table_flow(file: Path) -> bool:
    try:
        return _may_preload_tables(list(read_flow(file)))
    except VgdError:  # its run reports that
        return False


def _may_preload_tables(entries: Entries) -> bool:
    """Return whether a flow has table steps, and no packages of its own that must come first."""
    return preloading.is_needed(entries) and not declarations(entries)


@dataclass(frozen=True, slots=True)
class _Prepared:
    """A run that is ready to start; its folder exists.

    Attributes:
        output: The path for the executed copy of a notebook; None for a flow.
        environment: Variables in addition to those of all runs.
        record: The record that is written to its folder.
        entries: Its flow; empty for a notebook.
    """

    folder: Path
    output: Path | None
    task: dict[str, Any]
    environment: dict[str, str]
    record: dict[str, Any]
    entries: Entries


def _prepare(
    target: Path,
    parameters: Mapping[str, Any],
    run: str,
    folder: Path,
    resume: str | None,
    kernel: str,
    source: Path | None,
    retried: str | None = None,
    fills: Sequence[str] = (),
) -> _Prepared:
    """Check all that can be checked before a process is started.

    Raises:
        TargetError: It cannot run.
        ParameterError: It does not take these values.
    """
    target, folder = target.absolute(), folder.absolute()
    source = source or target
    if names := masked_names(parameters):
        raise TargetError(
            f"The value for {names[0]!r} contains [secret] in place of a secret. Have "
            f"{target.name} read the secret itself with vgd.secret(NAME), and pass only the rest."
        )
    values = typed_values(source, parameters)
    output, environment = None, dict[str, str]()
    entries: Entries = ()
    if run_kind_of(target) == "notebook":
        kernel_of(source, kernel)
        output = folder / executed_name(target)
        environment[NOTEBOOK_VARIABLE] = str(source)
    else:
        refuse_empty(document := read_flow(source), target.name)
        entries = list(document)
    started = time.time()
    earlier = _record_of(folder, resume)
    since = float(earlier["since"]) if earlier else None
    if resume and since is None and resume != run:  # a retry on another server starts over
        raise TargetError(
            f"Cannot resume run {resume!r}: its folder is not in {folder.parent}. It was deleted, "
            "or the run was on another server. Run the job from the beginning."
        )
    if since is not None:
        environment[RESUMED_SINCE] = str(since)
    folder.mkdir(parents=True, exist_ok=True)
    task: dict[str, Any]
    task = {"target": str(target), "folder": str(folder), "parameters": values,
            "output": str(output or ""), "kernel": kernel, "source": str(source)}  # fmt: skip
    if output is not None:
        task |= {"secrets": secrets_in(values), "shown": shown(values)}
        values = task["shown"]
    # runs that have a first run in common complete the same work
    repeated = [earlier, *(_record_of(folder, each) for each in (retried, *fills))]
    origins = sorted({id for each in repeated for id in each.get("origins", ())}) or [run]
    record = {"run": run, "target": str(target), "parameters": values, "started": started,
              "since": since or started, "origins": origins, "retried": retried or ""}  # fmt: skip
    write_record(folder, record)
    if output is not None and (resume or fills):
        add_warning(folder, repeat_warning(target.name))
    is_lost = bool(resume) and not any(repeated[:2])  # a new retry resumes its own empty folder
    begin_appends(folder, is_incomplete=is_lost or not all(repeated[2:]))
    if (folder / DATASETS).exists():
        append_lines(folder / DATASETS, NEW_ATTEMPT)
    return _Prepared(folder, output, task, environment, record, entries)


def _order(
    prepared: _Prepared,
    resume: str | None,
    variables: Mapping[str, str],
    give: Callable[[list[Entry]], list[Entry]],
) -> Order:
    """Return the request that makes a worker execute a prepared run."""
    target, record = Path(prepared.task["target"]), prepared.record
    values, source = prepared.task["parameters"], Path(prepared.task["source"])
    text = text_for_worker(source, give)
    for secret in prepared.task.get("secrets", ()):  # it may come back in a result
        conceal(secret)
    if prepared.output is None:  # those of a flow may refer to secrets
        values = give([{"id": "", "type": "", "values": values}])[0]["values"]
        if typed := _typed_fields([json.loads(text), values]):
            variables = {**variables, TYPED_FIELDS_VARIABLE: json.dumps(typed)}
    elif names := _NAMED_SECRET.findall(text.decode("utf-8", "replace")):
        secrets = {}
        for name in names:
            with suppress(VgdError):  # the notebook reports it, if it reaches that call
                secrets[name] = give([{"id": "", "type": "", "v": reference_to(name)}])[0]["v"]
                conceal(secrets[name])
        variables = {**variables, SECRETS_VARIABLE: json.dumps(secrets)}
    needed = [*(prepared.folder / HISTORY / RETRIED).glob("*"), *prepared.folder.glob(RESULTS)]
    files = {}
    if RETRY_VARIABLE in variables:
        files = {path.relative_to(prepared.folder).as_posix(): path.read_bytes() for path in needed}
    if (watermarks := prepared.folder / WATERMARKS).is_file():
        files[WATERMARKS] = watermarks.read_bytes()
    log = prepared.folder / APPENDS
    appends = log.read_bytes() if log.is_file() else b""
    store(log, [UNKNOWN])  # it remains unless the worker's own log replaces the file
    return Order(
        record["run"], str(target), text, str(prepared.folder),
        values, resume, prepared.task["kernel"], dict(variables),
        traceparent=prepared.environment.get(TRACE_VARIABLE, ""), runs_text=source != target,
        retry_files=files, appends=appends,
    )  # fmt: skip


def _typed_fields(value: Any) -> dict[str, str]:
    """Return the `typed_fields` of the strings in a JSON value."""
    if isinstance(value, str):
        return {field_key(value): typed} if (typed := as_typed(value)) != value else {}
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return {key: typed for item in items for key, typed in _typed_fields(item).items()}


def _record_of(folder: Path, run: str | None) -> dict[str, Any]:
    """Return the record of a run next to a folder; empty if there is none."""
    records = [read_record(each) for each in folder.parent.glob("*")] if run else []
    return next((each for each in records if each.get("run") == run), {})


# A flow in which nothing can run is not a successful job.


def refuse_empty(document: FlowDocument, name: str) -> None:
    """Refuse to run a flow that would do nothing.

    Raises:
        TargetError: It has no nodes, or none of its enabled nodes does any work.
    """
    flow = expand(document)
    nodes = [entry for entry in flow.nodes.values() if _is_node(entry)]
    if not nodes:
        raise TargetError(
            f"The flow {name} is empty: it has no nodes to run. Add nodes and save it, or choose "
            "another file for the job."
        )
    if all(entry["type"] in PASSIVE_TYPES or flow.is_node_disabled(entry) for entry in nodes):
        raise TargetError(
            f"The flow {name} has nothing to run: its nodes are disabled or only wait for other "
            "nodes. Enable or add a node that starts the flow, and save it."
        )


def _is_node(entry: Entry) -> bool:
    if entry["type"] == "comment" or entry["type"].startswith(SUBFLOW_PREFIX):
        return False  # the nodes inside a subflow instance are entries of their own
    node_class = installed().get(entry["type"])
    return node_class is None or not node_class.spec.config
