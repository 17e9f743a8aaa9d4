"""Runs polars queries in a subprocess.

polars aborts its process when an allocation fails, and crashes when a mapped file is truncated.
Neither may kill a kernel. A subprocess can also be stopped immediately, and frees its memory.
Results come back in temporary Arrow files, so their size is known before they are loaded.
"""

import atexit
import contextlib
import json
import sys
import tempfile
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path
from queue import Empty, SimpleQueue

import polars as pl
import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.model.errors import FlowError
from vgd_kernel.settings import whole_environment
from vgd_kernel.system.address_space import address_limit_bytes
from vgd_kernel.system.process import (
    BROKEN_PIPE,
    PIPE,
    describe_exit,
    last_lines,
    signal_name,
    spawn,
)

IDLE_S = 60.0
"""An idle process exits after this time."""

_POLL_S = 0.05
_SMALL_ROOM_BYTES = 1.5e9
_BATCH_ROWS = 32_768
_CODE_BYTES = 250e6
_MAX_IDLE_BYTES = 300e6


class QueryError(FlowError):
    """polars could not run a query; pandas may still be able to."""


class _QueryProcess:
    def __init__(self, room_bytes: float) -> None:
        self.room_bytes = room_bytes
        self.idle_timer: threading.Timer | None = None
        command = [sys.executable, "-P", str(Path(__file__).with_name("child.py"))]
        budget = {
            "POLARS_OOC_MEMORY_BUDGET_MB": str(max(1, int(room_bytes / 2e6))),
            "OPENBLAS_NUM_THREADS": "1",  # formulas import NumPy, whose unused threads spin
            "POLARS_JOIN_SAMPLE_LIMIT": "500000",  # rows held before a join starts; else 10 million
            "POLARS_MAX_HOT_TABLE_SIZE": "262144",  # the rows of further groups are held
            "POLARS_ROW_GROUP_PREFETCH_SIZE": str(2 * pl.thread_pool_size()),
        }
        if room_bytes < _SMALL_ROOM_BYTES:  # a join holds dozens of batches, of 100,000 rows each
            budget["POLARS_IDEAL_MORSEL_SIZE"] = "20000"
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115 - until `close`
        self._child = spawn(
            [*command, json.dumps([str(path) for path in sys.path if path])],
            stdin=PIPE, stdout=PIPE, stderr=self._errors, env=budget | whole_environment(),
        )  # fmt: skip
        self._process = psutil.Process(self._child.pid)
        self._answers: SimpleQueue[bytes] = SimpleQueue()
        self._listener = threading.Thread(target=self._listen, name="vgd-query", daemon=True)
        self._listener.start()

    def _listen(self) -> None:
        assert self._child.stdout is not None
        with self._child.stdout as lines:
            for line in lines:
                self._answers.put(line)
        self._answers.put(b"")

    @property
    def is_alive(self) -> bool:
        return self._child.poll() is None

    def used_bytes(self) -> int:
        """Return its own memory, without the mapped files, which the system can take back."""
        try:
            memory = self._process.memory_info()
        except psutil.Error:
            return 0
        return int(memory.rss - getattr(memory, "shared", 0))

    def run(self, plans: Sequence[Path], work: Work) -> None:
        assert self._child.stdin is not None
        with contextlib.suppress(BROKEN_PIPE):  # its end is reported below
            self._child.stdin.write(json.dumps([*map(str, plans)]).encode() + b"\n")
            self._child.stdin.flush()
        answer = None
        while answer is None:
            with contextlib.suppress(Empty):
                answer = self._answers.get(timeout=_POLL_S)
            used = self.used_bytes()
            work.progress(f"running query, {used / 1e6:,.0f} MB in use")
            if used > self.room_bytes:
                raise work.exceeded(f"the query needs more than {self.room_bytes / 1e6:,.0f} MB")
        if not answer:
            raise self._exit_error(work)
        if failure := json.loads(answer):
            raise QueryError(f"The query engine failed ({failure.splitlines()[0]}).")

    def _exit_error(self, work: Work) -> FlowError:
        code = self._child.wait()
        self._errors.seek(0)
        output = self._errors.read()
        if b"memory allocation" in output or b"MemoryError" in output:
            return work.exceeded("the system refused to give the query more memory")
        if signal_name(code) == "SIGKILL":
            return work.exceeded("the query was killed, most likely for using too much")
        return QueryError(f"The query engine stopped ({describe_exit(code)}). {last_lines(output)}")

    def close(self) -> None:
        assert self._child.stdin is not None
        self._child.kill()
        self._child.wait()
        self._listener.join(1)  # it closes the pipe, which would rule out a `quick_exit`
        self._errors.close()
        with contextlib.suppress(BROKEN_PIPE):
            self._child.stdin.close()


_idle: list[_QueryProcess] = []


def _take_idle() -> _QueryProcess | None:
    try:
        process = _idle.pop()
    except IndexError:
        return None
    if process.idle_timer is not None:
        process.idle_timer.cancel()
    return process


@atexit.register
def close_idle() -> None:
    while process := _take_idle():
        process.close()


@contextlib.contextmanager
def _process(room_bytes: float) -> Iterator[_QueryProcess]:
    """Yield a process, which is reused unless it failed or holds much memory."""
    process = _take_idle()
    if process and not (process.is_alive and 0.8 < room_bytes / (process.room_bytes + 1) < 1.25):
        process.close()
        process = None
    process = process or _QueryProcess(room_bytes)
    try:
        yield process
    except BaseException:
        process.close()
        raise
    if _idle or process.used_bytes() > min(_MAX_IDLE_BYTES, room_bytes / 3):
        process.close()
        return
    process.idle_timer = threading.Timer(IDLE_S, close_idle)
    process.idle_timer.daemon = True
    process.idle_timer.start()
    _idle.append(process)


def spool(frames: Sequence[pl.LazyFrame], scratch: Path, work: Work) -> list[Path]:
    """Run queries in one pass; return an Arrow file below ``scratch`` with the result of each.

    Raises:
        QueryError: polars failed.
        OutOfMemoryError: The process needs more than it may have.
        CancelledError: The work was cancelled.
    """
    work.progress("running query")
    try:
        folder = Path(tempfile.mkdtemp(dir=scratch))
        results = [folder / f"{number}.arrow" for number in range(len(frames))]
        plans = [path.with_suffix(".plan") for path in results]
        for frame, result, plan in zip(frames, results, plans, strict=True):
            frame.sink_ipc(
                result,
                compression="uncompressed",
                compat_level=pl.CompatLevel.oldest(),  # strings as pandas stores them
                record_batch_size=_BATCH_ROWS,
                lazy=True,
            ).serialize(plan)
        with _process(min(work.room_bytes(), address_limit_bytes() - _CODE_BYTES)) as process:
            process.run(plans, work)
    except (OSError, pl.exceptions.PolarsError) as error:
        raise QueryError(f"The query could not be started ({error}).") from None
    return results
