"""Run `make check` and the whole suite, in parts of which a few run side by side.

Browser tests wait for pages and kernels, those of whole installations and clusters for processes;
so two cores have room for more than two parts. The longest parts start first, so that no core is
left idle at the end. The duration of every test is written to ``tests/artifacts/durations.tsv``.
With arguments it is plain pytest: ``make test ARGS="tests/model -x"``.
"""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from pathlib import Path
from types import FrameType
from xml.etree import ElementTree

import psutil

PYTEST = (sys.executable, "-u", "-m", "pytest", "--durations=5")
CHECK = ("env", "-u", "MAKEFLAGS", "make", "check")
NO_TESTS = 5
"""The exit code of pytest when a part has only tests that are marked ``long``."""

DURATIONS = Path("tests/artifacts/durations.tsv")
BUDGET_S = 20 * 60
"""A longer run gets a warning, but does not fail: the machine may be slow or busy."""

AT_ONCE = min((os.cpu_count() or 1) + 2, 8)
"""Parts that run side by side."""

GRACE_S = 20.0
"""Time for tests to end their servers and browsers; then those are killed."""

SHARED_PAGE = "shared page"
"""Stands for the browser tests that use one JupyterLab, for as long as they run in one part."""

CHANGES_NETWORK = "tests/integration/test_cut_network.py"
"""It adds network interfaces, which makes Chromium abort its requests, also those to this machine.

So it runs first, beside `make check` alone.
"""

GROUPS = (
    (CHANGES_NETWORK, 1),
    (SHARED_PAGE, 3),
    ("tests/integration", 4),
    ("tests/integration/test_notebooks.py", 1),
    ("tests/features", 3),
    ("tests/e2e", 3),
    ("tests", 5),
    ("tests/integration/test_hub.py", 1),
    ("tests/install", 1),
)
"""A path, and the number of parts for it; those with the longest parts come first.

A file belongs to the most specific path that it is below, so a new folder needs no entry.
"""

ending = threading.Event()
"""Nothing more begins."""


@dataclass(frozen=True)
class Result:
    """How a part ended; ``cpu_s`` includes the processes that it has waited for."""

    code: int
    output: str
    wall_s: float
    cpu_s: float


def group_of(file: Path) -> str:
    """Return the one entry of `GROUPS` that a test file belongs to."""
    if file.is_relative_to("tests/e2e") and "pytest.mark.shared" in file.read_text("utf-8"):
        return SHARED_PAGE
    return max((path for path, _ in GROUPS if file.is_relative_to(path)), key=len)


def split(files: Sequence[Path], count: int) -> list[list[Path]]:
    """Cut files into runs of about the same size; neighbors share imports and fixtures."""
    sizes = [file.stat().st_size for file in files]
    runs: list[list[Path]] = [[] for _ in range(count)]
    for index, file in enumerate(files):
        runs[sum(sizes[:index]) * count // (sum(sizes) + 1)].append(file)
    return [run for run in runs if run]


def parts() -> dict[str, list[Path]]:
    """Return the test files of each part by its title, in the order in which the parts start."""
    groups: dict[str, list[Path]] = {name: [] for name, _ in GROUPS}
    for file in sorted(Path("tests").rglob("test_*.py")):
        if not {"artifacts", "node_modules"} & set(file.parts):
            groups[group_of(file)].append(file)
    return {
        f"{name} ({number} of {count})" if count > 1 else name: files
        for name, count in GROUPS
        for number, files in enumerate(split(groups[name], count), 1)
    }


def end(number: int, frame: FrameType | None) -> None:
    """End with all that was started: who ends this process alone does not reach the others."""
    ending.set()
    started = psutil.Process().children(recursive=True)
    for process in started:
        with contextlib.suppress(psutil.NoSuchProcess):
            process.send_signal(signal.SIGINT)  # pytest cleans up then
    _, left = psutil.wait_procs(started, timeout=GRACE_S)
    for process in left:
        with contextlib.suppress(psutil.NoSuchProcess):
            process.kill()
    sys.exit(128 + number)


def run(command: Sequence[str]) -> Result:
    """Run a part.

    Each has a session of its own. Linux shares the processors evenly among sessions, and every
    kernel, server and browser has one: in a common one the parts would all wait for those.
    """
    if ending.is_set():
        return Result(1, "", 0, 0)
    began_s = time.monotonic()
    with tempfile.TemporaryFile("a+", encoding="utf-8", errors="replace") as output:
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
        )
        _, status, usage = os.wait4(process.pid, 0)
        code = process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        return Result(
            0 if code == NO_TESTS else abs(code),
            output.read(),
            time.monotonic() - began_s,
            usage.ru_utime + usage.ru_stime,
        )


def durations(reports: Iterable[Path]) -> Iterator[tuple[float, str]]:
    """Yield the seconds and the name of each test in JUnit reports."""
    for report in reports:
        for case in ElementTree.parse(report).iter("testcase"):
            yield float(case.get("time", 0)), f"{case.get('classname')}::{case.get('name')}"


def minutes(seconds: float) -> str:
    """Return a duration as ``M:SS``."""
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def summary(title: str, result: Result) -> str:
    """Return the line of a part."""
    verdict = "FAILED" if result.code else "passed"
    return f"{verdict}  wall {minutes(result.wall_s):>5}  CPU {minutes(result.cpu_s):>5}  {title}"


def run_all(commands: dict[str, Sequence[str]]) -> int:
    """Run commands, and print each by its title as soon as it ends; return 0 if all pass."""
    began_s, results = time.monotonic(), {}
    psutil.cpu_percent()  # the next call tells the share since this one
    print(f"Running {len(commands)} parts, {AT_ONCE} at a time.", flush=True)
    with ThreadPoolExecutor(AT_ONCE) as threads:
        try:
            titles = {}
            for title, command in commands.items():
                part = threads.submit(run, command)
                titles[part] = title
                if title == CHANGES_NETWORK:
                    part.result()
            for part in as_completed(titles):
                title, result = titles[part], part.result()
                results[title] = result
                progress = f"[{len(results)}/{len(commands)}]"
                print(f"\n{progress} {summary(title, result)}\n{result.output}", flush=True)
        finally:
            threads.shutdown(cancel_futures=True)  # after Ctrl+C nothing more begins
    total = Result(
        max(result.code for result in results.values()),
        "",
        time.monotonic() - began_s,
        sum(result.cpu_s for result in results.values()),
    )
    print(f"The processors were busy for {psutil.cpu_percent():.0f}% of the time.")
    print(*(summary(title, results[title]) for title in commands), sep="\n")
    print(summary("total", total))
    if total.wall_s > BUDGET_S:
        print(f"WARNING: the run took longer than {minutes(BUDGET_S)} minutes; see {DURATIONS}.")
    return total.code


def run_suite() -> int:
    """Run the checks and all parts, and write the durations of their tests."""
    for number in (signal.SIGINT, signal.SIGHUP):  # a terminal does not reach other sessions
        signal.signal(number, end)
    with tempfile.TemporaryDirectory() as reports:
        commands = [
            (title, [*PYTEST, "-q", f"--junitxml={reports}/{number}.xml", *map(str, files)])
            for number, (title, files) in enumerate(parts().items())
        ]
        commands.insert(0, ("make check", list(CHECK)))  # its findings come early
        code = run_all(dict(commands))
        rows = sorted(durations(Path(reports).iterdir()), reverse=True)
    DURATIONS.parent.mkdir(exist_ok=True)
    DURATIONS.write_text("".join(f"{seconds:.2f}\t{name}\n" for seconds, name in rows), "utf-8")
    return code


def main() -> int:
    """Run what was asked for."""
    signal.signal(signal.SIGTERM, end)
    asked = sys.argv[1:]
    return subprocess.call([*PYTEST, *asked]) if asked else run_suite()


if __name__ == "__main__":
    sys.exit(main())
