"""The server's embedded cluster: an in-process Dask scheduler, and worker subprocesses.

The scheduler's port and the workers' process IDs are saved in the state folder, so that a restarted
server finds both again.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import json
import logging
import signal
import time
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.features.deployments.card_file import await_card
from vgd_kernel.features.deployments.control.dashboard import Dashboard
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster.account_guard import AccountGuard
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.cluster.config import PORTS_PER_WORKER, ClusterSettings
from vgd_kernel.services.cluster.dask_import import import_distributed, quiet_scheduler
from vgd_kernel.system.files import read_json_object, write_atomic
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.process import Process, last_lines, runs, start
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.system.signals import KILL, send_signal
from vgd_kernel.system.tasks import TaskSet, wait_for_event
from vgd_kernel.toolkit.net.loopback import is_loopback

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.trust import Trust

STOP_LIMIT_S = 8.0
"""Workers that do not exit within this time after SIGTERM are killed."""

START_LIMIT_S = 10.0
"""How long a request for the dashboard waits for the scheduler to start."""

SHORT_LIFE_S = 5.0
"""A worker that exits sooner restarts with a backoff of up to `MAX_PAUSE_S`. One that was
killed after it became ready restarts immediately, because its startup worked."""

MAX_PAUSE_S = 30.0

TTL_MARGIN_S = 30.0

EXIT_LIMIT_S = 0.25
"""How long to wait for the exit code of a lost worker."""

MAX_LOG_BYTES = 5_000_000
"""A worker's log is truncated at startup if it is larger than this."""

logger = logging.getLogger(__name__)


class EmbeddedCluster:
    """Keeps a scheduler and a number of workers running.

    Attributes:
        on_ready: Called with the card of a worker that replaces one, as soon as it takes flows.
    """

    def __init__(
        self,
        settings: ClusterSettings,
        folder: Path,
        command: Sequence[str],
        work_dir: Path,
        *,
        trust: Trust | None = None,
    ) -> None:
        """Create the cluster without starting it.

        Args:
            settings: The number of workers, their orphan timeout, and the listen address.
            folder: The state folder, for ports, process IDs and logs.
            command: The command that starts a worker; options are appended.
            trust: Enables TLS on all connections; required for other machines.
        """
        self._settings = settings
        self._folder = folder
        self._command = command
        self._work_dir = work_dir
        self._trust = trust
        self.on_ready: Callable[[WorkerCard], None] = lambda card: None
        self._scheduler: Any = None
        self._dashboard: Dashboard | None = None
        self._tasks = TaskSet("embedded cluster")
        self._closing = asyncio.Event()
        self._may_spawn = asyncio.Event()  # set when the scheduler is up, or on close
        self._pids: dict[str, int] = {}
        self._children: dict[str, list[Process]] = {}  # by name: the last one and its successor
        self._names: set[str] = set()  # of the workers that should run
        self._max_workers: int | None = None
        self._attempts: Counter[str] = Counter()  # starts since a worker was last ready
        self._failures: dict[str, str] = {}  # of the workers that keep exiting as they start

    @property
    def problem(self) -> str:
        """Why a worker cannot start; empty if all can."""
        return next((text for name, text in self._failures.items() if name in self._names), "")

    async def start(self) -> str:
        """Start the scheduler and any missing workers; return the scheduler's address.

        Raises:
            PlatformError: The scheduler cannot be started.
        """
        if self._trust is None and not is_loopback(self._settings.listen):
            raise PlatformError(
                f"VGD_LISTEN is {self._settings.listen}, which other machines can reach, but this "
                "machine has no identity. Run `vgd ca init`, restart the server, and add each "
                "worker with `vgd ca token NAME`."
            )
        pids = read_json_object(self._folder / "workers.json")
        names = [_name(number) for number in range(1, self._default_count() + 1)]
        for name in dict.fromkeys((*names, *pids)):  # first, so that `close` stops them
            process = self._still_running(name, pids.get(name))
            if process is not None:
                self._record_pid(name, process)
            if process is not None or name in names:
                self._begin(name, process)
        distributed = await asyncio.to_thread(import_distributed)
        self._scheduler = await self._start_scheduler(distributed)
        self._dashboard = Dashboard(self._scheduler)
        self._may_spawn.set()
        self._stop_surplus()
        return str(self._scheduler.address)

    def identity(self) -> dict[str, Any] | None:
        """Return what the scheduler would answer about its workers; None once it has stopped."""
        return self._scheduler.identity() if self._scheduler.status.name == "running" else None

    async def open_dashboard(self) -> str:
        """Return the dashboard's base URL; see `Dashboard.open`."""
        await wait_for_event(self._may_spawn, START_LIMIT_S)
        if self._dashboard is None:
            raise PlatformError("The Dask scheduler is not running yet. Try again.")
        return await self._dashboard.open()

    def limit(self, count: int | None) -> None:
        """Cap the number of workers. The flows of surplus workers move to the others."""
        is_new, self._max_workers = count != self._max_workers, count
        if is_new and self._may_spawn.is_set() and not self._closing.is_set():
            self._stop_surplus()
            for _ in range(self._default_count() - len(self._names)):
                self.grow()

    def _default_count(self) -> int:
        return min(self._settings.workers, self._max_workers or self._settings.workers)

    def _stop_surplus(self) -> None:
        if not self._max_workers:
            return
        by_number = sorted(self._names, key=lambda name: (len(name), name))
        for name in by_number[self._max_workers :]:
            self._names.discard(name)
            if name in self._pids:
                send_signal(self._pids[name], signal.SIGTERM)

    def grow(self) -> None:
        """Add a worker, unless that would exceed the limit."""
        if self._max_workers is not None and len(self._names) >= self._max_workers:
            return
        free = (name for name in map(_name, itertools.count(1)) if name not in self._names)
        self._begin(next(free), None)

    def end(self, card: WorkerCard) -> None:
        """Stop an empty worker without replacing it."""
        self._names.discard(card.name)
        send_signal(card.pid, signal.SIGTERM)

    def _begin(self, name: str, process: psutil.Process | None) -> None:
        self._names.add(name)
        self._tasks.spawn(self._supervise(name, process))

    async def _start_scheduler(self, distributed: Any) -> Any:
        port, options = read_json_object(self._folder / "scheduler.json").get("port", 0), {}
        guard = await asyncio.to_thread(AccountGuard, self._settings.cluster_accounts)
        if self._trust is None:
            await asyncio.to_thread(guard.require_support)
        else:
            from vgd_kernel.services.security.dask_roles import dask_security

            options = {"protocol": "tls", "security": dask_security(self._trust.identity)}
        fixed = self._settings.scheduler_port
        for candidate in [fixed] if fixed else dict.fromkeys((port, 0)):
            scheduler = quiet_scheduler(
                guard.protect(distributed.Scheduler),
                host=self._settings.listen,
                port=candidate,
                **options,
                worker_ttl=self._worker_ttl_s(),
                dashboard=False,  # loaded on first use
                # its HTTP server cannot be turned off, and would take port 8787 of all interfaces
                dashboard_address=f"{LOOPBACK}:0",
            )
            try:
                await scheduler
            except (OSError, RuntimeError) as error:
                logger.warning(
                    "Cannot start a scheduler on port %d: %s", candidate, error.__cause__ or error
                )
                continue
            self._write("scheduler.json", {"port": scheduler.port})
            return scheduler
        raise PlatformError(
            f"The Dask scheduler cannot listen on {self._settings.listen}. Check the server log, "
            "or set VGD_SCHEDULER to a running scheduler."
        )

    def _worker_ttl_s(self) -> float | None:
        """Return a TTL that outlasts a busy worker; None where Dask's own setting does."""
        import dask.config
        from dask.utils import parse_timedelta

        own_s = parse_timedelta(dask.config.get("distributed.scheduler.worker-ttl"))
        min_s = self._settings.busy_limit_s + TTL_MARGIN_S
        return min_s if own_s and own_s < min_s else None

    async def _supervise(self, name: str, process: psutil.Process | None) -> None:
        """Keep one worker running until `close`, starting with ``process`` if one survived."""
        short_lives, is_replacement = 0, False
        while process is not None or (name in self._names and not self._closing.is_set()):
            began, was_killed = time.monotonic(), False
            if process is not None:
                await self._wait_for_exit(process)
                process = None
            else:
                await self._may_spawn.wait()
                if self._closing.is_set():
                    break
                was_killed = await self._run_worker(name, is_replacement=is_replacement)
            self._pids.pop(name, None)
            is_short = time.monotonic() - began < SHORT_LIFE_S and not was_killed
            short_lives, is_replacement = short_lives + 1 if is_short else 0, True
            if self._attempts[name] > 1:
                self._failures[name] = await asyncio.to_thread(self._describe_failure, name)
            if short_lives:
                await wait_for_event(self._closing, backoff_s(short_lives, 0.25, MAX_PAUSE_S))

    def _describe_failure(self, name: str) -> str:
        log, cause = self._log_file(name), ""
        with contextlib.suppress(OSError):
            cause = last_lines(log.read_bytes()[-500:])
        return f"worker {name} keeps exiting as it starts ({cause or 'no message'}). See {log}"

    async def _run_worker(self, name: str, *, is_replacement: bool) -> bool:
        """Run a worker until it exits; return whether it was killed after becoming ready."""
        self._attempts[name] += 1
        child = await self._spawn(name)
        self._children[name] = [*self._children.get(name, [])[-1:], child]
        with contextlib.suppress(psutil.NoSuchProcess):
            self._record_pid(name, psutil.Process(child.pid))
        if self._closing.is_set() or name not in self._names:  # removed while it was starting
            child.popen.terminate()

        async def greet() -> None:
            card = await await_card(self._scratch, name, child.pid)
            del self._attempts[name]
            self._failures.pop(name, None)
            if is_replacement:  # flows may be waiting; initial workers are found via Dask
                self.on_ready(card)

        greeting = self._tasks.spawn(greet())
        code = await child.wait()
        was_ready = not greeting.cancel()
        is_expected = self._closing.is_set() or name not in self._names
        level = logging.INFO if is_expected else logging.WARNING
        logs = self._folder / "logs"
        logger.log(level, "Worker %s exited with code %d. Its log is in %s", name, code, logs)
        return was_ready and code == -KILL

    async def _wait_for_exit(self, process: psutil.Process) -> None:
        """Poll for the exit of a process that is not our child."""
        while runs(process):  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(self._settings.look_every_s)

    async def _spawn(self, name: str) -> Process:
        arguments = [
            *self._command,
            "--scheduler", str(self._scheduler.address),
            "--name", name,
            "--orphan-timeout", f"{self._settings.orphan_timeout_s:g}",
            "--scratch", str(self._scratch),
            "--embedded",
        ]  # fmt: skip
        if first := self._settings.worker_port:
            index = int(name.rpartition("-")[2]) - 1
            arguments += ["--port", str(first + index * PORTS_PER_WORKER)]
        if is_loopback(self._settings.listen):
            arguments += ["--host", LOOPBACK]
        if self._trust is not None:
            folder = self._folder / "identities"
            identity = await asyncio.to_thread(self._trust.identity_for, name, folder)
            arguments += ["--identity", str(identity)]
        with self._open_log(name) as log:
            return await start(arguments, stdout=log, stderr=log, cwd=self._work_dir)

    def _log_file(self, name: str) -> Path:
        return self._folder / "logs" / f"{name}.log"

    def _open_log(self, name: str) -> IO[bytes]:
        path = self._log_file(name)
        path.parent.mkdir(exist_ok=True)
        longer = path.exists() and path.stat().st_size > MAX_LOG_BYTES
        return path.open("wb" if longer else "ab")

    def lost(self, card: WorkerCard) -> None:
        """Kill a lost worker of this cluster, whose process may still exist if it is frozen."""
        if card.uplink or not card.embedded or card.pid not in self._pids.values():
            return
        is_expected = self._closing.is_set() or card.name not in self._names
        if not is_expected and self._still_running(card.name, card.pid):
            logger.warning("Killing worker %s, which no longer responds", card.name)
        send_signal(card.pid, KILL)

    async def exit_code(self, card: WorkerCard) -> int | None:
        """Return the exit code of a worker that has just exited; None if it is unknown."""
        child = next((c for c in self._children.get(card.name, ()) if c.pid == card.pid), None)
        if child is None:
            return None
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(child.wait(), EXIT_LIMIT_S)
        return child.returncode

    async def close(self) -> None:
        self._closing.set()
        self._may_spawn.set()
        self._signal(signal.SIGTERM)
        if not await self._tasks.wait(STOP_LIMIT_S):
            self._signal(KILL)
            await self._tasks.wait(STOP_LIMIT_S)
        await self._tasks.close()
        self._write("workers.json", {})
        if self._scheduler is not None:
            await self._scheduler.close()

    def _signal(self, number: int) -> None:
        for pid in self._pids.values():
            send_signal(pid, number)

    def _record_pid(self, name: str, process: psutil.Process) -> None:
        self._pids[name] = process.pid
        pids = {
            other: pid
            for other, pid in read_json_object(self._folder / "workers.json").items()
            if other in self._names
        }
        pids[name] = process.pid
        self._write("workers.json", pids)

    def _still_running(self, name: str, pid: Any) -> psutil.Process | None:
        """Return a previous server's worker, or None if it has exited or its PID was reused.

        The command line identifies it. Start times cannot, because Linux derives them from a boot
        time that moves with the clock.
        """
        try:
            process = psutil.Process(int(pid))
            markers = {"--embedded", name, str(self._scratch)}
            if markers <= set(process.cmdline()) and runs(process):
                return process
        except psutil.NoSuchProcess, psutil.AccessDenied, TypeError, ValueError:
            pass
        return None

    @property
    def _scratch(self) -> Path:
        return self._folder / "scratch"

    def _write(self, file: str, data: dict[str, Any]) -> None:
        write_atomic(self._folder / file, json.dumps(data).encode(), sync=False)


def _name(number: int) -> str:
    return f"local-{number}"
