"""Starts a headless Jupyter server that stops with its parent process.

Its standard input is a pipe from the parent. The first line is its configuration, and it exits when
the pipe closes, however the parent exits.
"""

import asyncio
import atexit
import contextlib
import json
import logging
import secrets
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import IO, Any, NamedTuple

from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.services.telemetry.logs import about
from vgd_kernel.system.forking import ForkedProcess, fork_module
from vgd_kernel.system.process import BROKEN_PIPE, PIPE, describe_exit, last_lines, wait_or_kill
from vgd_kernel.system.process import spawn as spawn_process
from vgd_kernel.system.retry import backoff_s

START_LIMIT_S = 60.0
"""Startup timeout; two to five seconds are typical."""

STOP_LIMIT_S = 15.0
"""Time for its workers to stop; then it is killed."""


MAX_BACKOFF_S = 30.0
"""Maximum delay between restarts of a server that keeps exiting."""

_MODULE = "vgd_server.headless"

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class HeadlessConfig:
    """The configuration of a headless server.

    Attributes:
        state: Its state folder; empty uses the settings, and None uses a temporary one.
        port: Port to listen on, or the next free one; 0 picks any.
        tells: Whether its log records are forwarded to the parent's log.
        job_wait_s: How long it may wait for running jobs when it stops; None does not name them.
    """

    root: str
    state: str | None = None
    host: str = "127.0.0.1"
    port: int = 0
    token: str = field(default_factory=lambda: secrets.token_urlsafe(24))
    tells: bool = False
    job_wait_s: float | None = None


class PrestartedServer(NamedTuple):
    """A prestarted server process that has done its imports and awaits its configuration."""

    process: subprocess.Popen[bytes] | ForkedProcess
    log: IO[bytes]

    def dismiss(self) -> None:
        """Kill the unused process."""
        with self.log, self.process:
            self.process.kill()


def spawn(
    root: str,
    environment: Mapping[str, str] | None = None,
    account: Mapping[str, Any] | None = None,
) -> PrestartedServer:
    """Start the process of a server; the arguments are those of `HeadlessServer`."""
    log = _open_log()
    process = spawn_process(
        [sys.executable, "-P", "-m", _MODULE],
        stdin=PIPE,
        stdout=PIPE,
        stderr=log,
        env=None if environment is None else dict(environment),
        cwd=root,
        **(account or {}),
    )
    return PrestartedServer(process, log)


def fork(root: str) -> PrestartedServer:
    """Like `spawn`, but share this process's imports; see `vgd_kernel.system.forking`."""
    log = _open_log()
    return PrestartedServer(fork_module(_MODULE, cwd=root, stderr=log), log)


def _open_log() -> IO[bytes]:
    return tempfile.NamedTemporaryFile(prefix="vgd-server-", suffix=".log")


class HeadlessServer:
    """A running headless server.

    Attributes:
        place: Its URL and token.
    """

    def __init__(
        self,
        order: HeadlessConfig,
        environment: Mapping[str, str] | None = None,
        *,
        account: Mapping[str, Any] | None = None,
        waiting: PrestartedServer | None = None,
    ) -> None:
        """Start the server and wait until it listens.

        Args:
            environment: All its variables; defaults to those of this process.
            account: ``user``, ``group`` and ``extra_groups`` for `subprocess.Popen`; defaults to
                the current account.
            waiting: A prestarted process to use instead of a new one.

        Raises:
            ServerError: It failed to start.
        """
        self._stop_limit_s = STOP_LIMIT_S + (order.job_wait_s or 0)
        self._process, self._log = waiting or spawn(order.root, environment, account)
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        timer = threading.Timer(START_LIMIT_S, self._process.kill)
        started_s = time.monotonic()
        timer.start()
        try:
            with contextlib.suppress(BROKEN_PIPE):
                self._process.stdin.write(json.dumps(asdict(order)).encode() + b"\n")
                self._process.stdin.flush()
            place = self._listen()
        finally:
            timer.cancel()
        if place is None:
            self._log.seek(0)  # Windows does not open a temporary file a second time
            reason = last_lines(self._log.read())
            self.close()
            if time.monotonic() - started_s >= START_LIMIT_S:
                reason = f"it took more than {START_LIMIT_S:g} s{reason and f' ({reason})'}"
            reason = reason or f"it {describe_exit(self._process.wait())}"
            raise ServerError(
                f"The server for jobs and deployments did not start on {order.host}: "
                f"{reason.removesuffix('.')}. Run `vgd doctor` to check this installation."
            )
        self.place = ServerPlace(place, order.token)
        atexit.register(self.close)
        if order.tells:
            threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self) -> str | None:
        """Forward its log records until it reports its URL or exits."""
        assert self._process.stdout is not None
        with contextlib.suppress(ValueError):  # the pipe was closed here
            for line in self._process.stdout:
                record = json.loads(line)
                if "url" in record:
                    return str(record["url"])
                log = logging.getLogger(record["logger"]).log
                log(record["level"], "%s", record["text"], extra=about(record))
        return None

    @property
    def log_file(self) -> Path:
        """The file with its warnings and errors, which exists while it runs."""
        return Path(self._log.name)

    @property
    def has_ended(self) -> bool:
        return self._process.poll() is not None

    def wait(self) -> int:
        """Wait until it has ended, and return its exit code."""
        return self._process.wait()

    def abandon(self) -> None:
        """Kill it like a crash; its workers keep running until the next server adopts them."""
        self._process.kill()
        self.close()

    def close(self) -> None:
        """Stop the server and its workers; safe to call more than once."""
        atexit.unregister(self.close)
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        with contextlib.suppress(BROKEN_PIPE):
            self._process.stdin.close()
        wait_or_kill(self._process, self._stop_limit_s)
        self._process.stdout.close()  # only now, since its log names the jobs that it waits for
        with contextlib.suppress(FileNotFoundError):
            self._log.close()


async def keep_running(start: Callable[[], HeadlessServer]) -> None:
    """Run a headless server until canceled, calling ``start`` in a thread after each exit."""
    short_lives = 0
    while True:
        began = time.monotonic()
        try:
            server = await asyncio.to_thread(start)
            logger.info("Jobs and deployments: %s", server.place.url)
            try:
                code = await asyncio.to_thread(server.wait)
            finally:
                await asyncio.to_thread(server.close)
            logger.warning("The process that runs jobs and deployments exited with code %d", code)
        except ServerError as error:
            logger.error("%s", error)
        lived_s = time.monotonic() - began
        short_lives = 0 if lived_s > START_LIMIT_S else short_lives + 1
        await asyncio.sleep(backoff_s(short_lives, 0.5, MAX_BACKOFF_S))
