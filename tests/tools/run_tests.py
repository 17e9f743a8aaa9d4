"""Runs one tier of the tests, in parts of which a few run side by side.

    python tests/tools/run_tests.py unit                 # or integration, or long
    python tests/tools/run_tests.py unit tests/model -x
    python tests/tools/run_tests.py integration --share=1/4           # for one of four machines
    python tests/tools/run_tests.py integration --changed-since=main  # see changed_tests.py
    python tests/tools/run_tests.py unit --coverage                   # for `make coverage`

With other arguments it is one plain pytest. If those name files or folders, all tests in them run,
except that the long tests run only with ``long``. Without any, the corner cases take turns; see
`rotation`.

Browser tests wait for pages and kernels, and cluster tests for processes, so two cores have room
for more than two parts. The longest parts start first, so that no core is left idle at the end.
`durations` knows how long each file takes.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from dataclasses import dataclass
from itertools import accumulate
from pathlib import Path
from types import FrameType
from typing import NamedTuple

import changed_tests
import durations
import programs
import psutil
import rotation
from durations import ARTIFACTS
from tiers import REASON_CHARS, TIERS, may_have_tests

PYTEST = (sys.executable, "-u", "-m", "pytest")
COVERED_PYTEST = (sys.executable, "-u", "-m", "coverage", "run", "-m", "pytest")
VITEST = ("npm", "run", "--silent", "test", "--", "--reporter=default", "--reporter=json")
NO_TESTS = 5
"""The exit code of pytest when all tests of a part are in other tiers."""

BUDGET_S = {"unit": 8 * 60, "integration": 40 * 60, "long": 180 * 60}
"""A longer run gets a warning, but does not fail: the machine may be slow or busy."""

AT_ONCE = {"unit": 9, "integration": min((os.cpu_count() or 1) + 2, 8), "long": 4}
"""Parts that run side by side. The unit tier has so few that none waits for a free place."""

POLL_S = 0.2
PROGRESS_S = 10.0
GRACE_S = 20.0
"""Time for tests to stop their servers and browsers; then those are killed."""

SHARED_PAGE = "shared page"
"""Stands for the browser tests that use one JupyterLab, for as long as they run in one part."""

ALONE = ("tests/install/test_platforms.py", "tests/integration/test_fleet_size.py")
"""These run one by one after all other parts. Wine and 200 devices each need the whole machine."""

FIRST = "tests/model"
"""It imports little, and the parts after it start once it has a result. That shows one within
seconds, and on a fresh clone they do not all compile pytest's plugins at the same time."""

GROUPS = {
    "unit": {
        FIRST: 1,
        "tests/test_main_job.py": 1,
        "tests/nodered": 1,
        "tests/features": 2,
        "tests": 2,
    },
    "integration": {
        "tests/features": 5,
        SHARED_PAGE: 3,
        "tests/integration": 4,
        "tests/integration/test_notebooks.py": 1,
        "tests": 2,
        "tests/nodered": 1,
        "tests/integration/test_hub.py": 1,
        "tests/integration/test_crossings.py": 1,
        "tests/install": 1,
        "tests/e2e": 2,
    },
    "long": {
        "tests/integration/test_ledger.py": 1,
        "tests/install/test_versions.py": 1,
        "tests/install": 5,
        "tests/integration/test_ledger_relayed.py": 1,
        "tests/integration/test_ledger_clean_session.py": 1,
        "tests/integration": 10,
        "tests/e2e": 5,
        SHARED_PAGE: 3,
        "tests": 6,
        **dict.fromkeys(ALONE, 1),
    },
}
"""For each tier, paths with their number of parts.

A file belongs to the most specific path that it is below, so a new folder needs no entry.
"""

ending = threading.Event()
"""Set when no more parts may start."""


class Outcome(NamedTuple):
    name: str
    outcome: str
    duration_s: float
    reason: str = ""


class Share(NamedTuple):
    """The parts of a tier that one of several machines runs; they are numbered from 1."""

    number: int
    total: int

    @classmethod
    def parse(cls, text: str) -> Share:
        number, _, total = text.partition("/")
        if not (number.isdecimal() and total.isdecimal() and 1 <= int(number) <= int(total)):
            raise argparse.ArgumentTypeError(f"{text} is not a share; the first of four is 1/4")
        return cls(int(number), int(total))


WHOLE = Share(1, 1)


@dataclass(frozen=True)
class Part:
    """A command that runs tests, and the file to which it writes their outcomes."""

    title: str
    command: Sequence[str]
    results: Path

    def outcomes(self) -> list[Outcome]:
        """Return the tests that have finished so far."""
        text = self.results.read_text("utf-8") if self.results.exists() else ""
        if self.results.suffix == ".jsonl":  # from tiers.py; the last line may be incomplete
            return [Outcome(*json.loads(line)) for line in text.split("\n")[:-1]]
        try:
            files = json.loads(text)["testResults"]
        except ValueError:  # vitest writes it at the end
            return []
        return [
            Outcome(
                f"{os.path.relpath(file['name'])}::{test['fullName']}",
                test["status"] if test["status"] in ("passed", "failed") else "skipped",
                test.get("duration", 0) / 1000,
                " ".join(" ".join(test["failureMessages"]).split())[:REASON_CHARS],
            )
            for file in files
            for test in file["assertionResults"]
        ]


def group_of(file: Path, tier: str) -> str:
    """Return the one entry of `GROUPS` that a test file belongs to."""
    name = f"{file.as_posix()}/"
    if name.startswith("tests/e2e/") and "pytest.mark.shared" in file.read_text("utf-8"):
        return SHARED_PAGE
    return max((path for path in GROUPS[tier] if name.startswith(f"{path}/")), key=len)


def files_of(tier: str) -> list[Path]:
    """Return the files that may have tests of a tier."""
    return [
        file
        for file in sorted(Path("tests").rglob("test_*.py"))
        if {"artifacts", "node_modules"}.isdisjoint(file.parts) and may_have_tests(file, tier)
    ]


def split(files: Sequence[Path], count: int, seconds: Counter[Path]) -> list[list[Path]]:
    """Cut files into runs of about the same duration; neighbors share imports and fixtures."""
    estimates_s = [durations.estimate_s(file, seconds) for file in files]
    run_s = (sum(estimates_s) + 1) / count
    runs: list[list[Path]] = [[] for _ in range(count)]
    for file, file_s, end_s in zip(files, estimates_s, accumulate(estimates_s), strict=True):
        runs[int((end_s - file_s / 2) / run_s)].append(file)
    return [run for run in runs if run]


def files_by_part(tier: str, files: Sequence[Path], share: Share = WHOLE) -> dict[str, list[Path]]:
    """Return the test files of each part by its title, in the order in which the parts start."""
    seconds = durations.stored(tier)
    groups: dict[str, list[Path]] = {name: [] for name in GROUPS[tier]}
    for file in files:
        groups[group_of(file, tier)].append(file)
    parts = {
        f"{name} ({number} of {count})" if count > 1 else name: run
        for name, count in GROUPS[tier].items()
        for number, run in enumerate(split(groups[name], count, seconds), 1)
    }
    parts_s = {
        title: sum(durations.estimate_s(file, seconds) for file in run)
        for title, run in parts.items()
    }

    def start_order(title: str) -> tuple[bool, bool, float]:
        return title != FIRST, title in ALONE, -parts_s[title]

    shares: list[dict[str, list[Path]]] = [{} for _ in range(share.total)]
    loads_s = [0.0] * share.total
    for title in sorted(parts, key=start_order):
        lightest = loads_s.index(min(loads_s))
        shares[lightest][title] = parts[title]
        loads_s[lightest] += parts_s[title]
    return shares[share.number - 1]


def parts_of(
    tier: str, files: Sequence[Path], share: Share, pytest: Sequence[str], folder: Path
) -> list[Part]:
    """Return the parts of a tier, which write their results to a folder."""
    parts = []
    if tier == "unit" and share.number == 1:
        results = folder / "web.json"
        parts.append(Part("tests/web", [*VITEST, f"--outputFile.json={results}"], results))
    for number, (title, paths) in enumerate(files_by_part(tier, files, share).items()):
        results = folder / f"{number}.jsonl"
        options = (
            "-q",
            "--continue-on-collection-errors",
            f"--tier={tier}",
            f"--results={results}",
            "--rotate",
        )
        parts.append(Part(title, [*pytest, *options, *map(str, paths)], results))
    return parts


def end(number: int, frame: FrameType | None) -> None:
    """Stop all descendants and exit; a signal to this process alone does not reach them."""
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


def run(part: Part, after: Sequence[Future[bool]]) -> bool:
    """Run a part, print its verdict, with its output if it fails, and return whether it passed.

    Each has a session of its own. Linux shares the processors evenly among sessions, and every
    kernel, server and browser has one: in a common one the parts would all wait for those.
    """
    wait(after)
    if ending.is_set():
        return False
    began_s = time.monotonic()
    with tempfile.TemporaryFile("a+", encoding="utf-8", errors="replace") as output:
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        with subprocess.Popen(part.command, start_new_session=True, **streams) as process:
            _, status, usage = os.wait4(process.pid, 0)  # with the descendants that it waited for
        code = os.waitstatus_to_exitcode(status)
        if ending.is_set():
            return False
        has_passed = code in (0, NO_TESTS)
        output.seek(0)
        verdict = "ok" if has_passed else f"{output.read()}\nFAILED with exit code {code}"
    wall_s, cpu_s = time.monotonic() - began_s, usage.ru_utime + usage.ru_stime
    print(f"{verdict}: {part.title}, in {minutes(wall_s)} ({minutes(cpu_s)} of CPU)", flush=True)
    return has_passed


def minutes(seconds: float) -> str:
    """Return a duration as ``M:SS``."""
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def wait_for_first_result(part: Part, future: Future[bool]) -> None:
    """Return when a part has finished a test, or has ended."""
    while not part.outcomes() and not future.done():
        wait([future], POLL_S)


def show_progress(parts: Sequence[Part], parts_left: int, elapsed_s: float) -> None:
    """Print how many tests have finished so far, and the machine's load since the last line."""
    counts = Counter(test.outcome for part in parts for test in part.outcomes())
    print(
        f"  {minutes(elapsed_s):>5}  CPU {psutil.cpu_percent():3.0f}%  "
        f"{counts.total()} tests done, {counts['failed']} failing; "
        f"{parts_left} of {len(parts)} parts left",
        flush=True,
    )


def run_parts(tier: str, parts: Sequence[Part], *, is_whole: bool = True) -> int:
    """Run parts, show their progress and report on them; return 0 if all pass."""
    began_s = time.monotonic()
    print(f"Running the {tier} tests in {len(parts)} parts, {AT_ONCE[tier]} at a time.", flush=True)
    with ThreadPoolExecutor(AT_ONCE[tier]) as threads:
        try:
            futures: list[Future[bool]] = []
            for part in parts:
                after = list(futures) if part.title in ALONE else []
                futures.append(threads.submit(run, part, after))
                if part.title == FIRST:
                    wait_for_first_result(part, futures[-1])
                    show_progress(parts, len(parts), time.monotonic() - began_s)
            pending = set(futures)
            while pending := wait(pending, PROGRESS_S, FIRST_COMPLETED).not_done:
                show_progress(parts, len(pending), time.monotonic() - began_s)
        finally:
            threads.shutdown(cancel_futures=True)  # after Ctrl+C nothing more starts
    tests = []
    for part, future in zip(parts, futures, strict=True):
        tests += (outcomes := part.outcomes())
        if not future.result() and all(test.outcome != "failed" for test in outcomes):
            tests.append(Outcome(f"{part.title} stopped with an error", "failed", 0))
    table = ARTIFACTS / (f"durations-{tier}.tsv" if is_whole else f"partial-{tier}.tsv")
    return report(tier, tests, time.monotonic() - began_s, table)


def report(tier: str, tests: Sequence[Outcome], wall_s: float, table: Path) -> int:
    """Print the slowest and the failed tests, and then the summary; return the exit code."""
    slowest = sorted(tests, key=lambda test: -test.duration_s)
    rows = [f"{test.duration_s:.2f}\t{test.name}\n" for test in slowest]
    ARTIFACTS.mkdir(exist_ok=True)
    table.write_text("".join(rows), "utf-8")
    print(f"\nThe slowest tests, in seconds (all are in {table}):\n{''.join(rows[:10])}")
    bad_outcomes = ("failed", "skipped") if tier == "unit" else ("failed",)
    failures = [test for test in tests if test.outcome in bad_outcomes]
    for test in failures:
        print(f"{test.outcome.upper()} {test.name}")
        if test.reason:
            print(f"    {test.reason}")
    print(f"The {tier} tests took {minutes(wall_s)}.")
    if wall_s > BUDGET_S[tier]:
        print(f"WARNING: they should take at most {minutes(BUDGET_S[tier])} on two idle cores.")
    counts = Counter(test.outcome for test in tests)
    skipped = f", {counts['skipped']} skipped" if counts["skipped"] else ""
    print(f"{counts['passed']} passed, {counts['failed']} failed{skipped}")
    return 1 if failures or not tests else 0


def run_pytest(tier: str, pytest: Sequence[str], arguments: Sequence[str]) -> int:
    """Run one plain pytest, and return its exit code."""
    names_tests = any(Path(each.partition("::")[0]).exists() for each in arguments)
    selection = [] if names_tests and tier == "unit" else [f"--tier={tier}"]
    signal.signal(signal.SIGINT, lambda *_: None)  # pytest gets Ctrl+C too, and cleans up
    code = subprocess.call([*pytest, "--durations=10", *selection, *arguments])
    if code == NO_TESTS:
        print("No test was selected. `make test ARGS=FILE` runs a file's unit and integration")
        print("tests, and `make test-long ARGS=FILE` its long tests.")
    return code


def run_tier(tier: str, pytest: Sequence[str], share: Share, changed_since: str | None) -> int:
    """Run a tier, or a selection of it, in parts; return the exit code."""
    files = files_of(tier)
    if changed_since:
        files = changed_tests.select(files, changed_tests.changed_files(changed_since))
        if not files:
            print(f"Nothing has changed since {changed_since}.")
            return 0
        print(f"The changes since {changed_since} select {len(files)} files of tests.")
    if tier != "unit":
        programs.install(tier)
    for number in (signal.SIGINT, signal.SIGHUP):  # a terminal does not reach other sessions
        signal.signal(number, end)
    with tempfile.TemporaryDirectory() as folder:
        parts = parts_of(tier, files, share, pytest, Path(folder))
        return run_parts(tier, parts, is_whole=share == WHOLE and not changed_since)


def main() -> int:
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("tier", choices=TIERS)
    parser.add_argument("--share", type=Share.parse)
    parser.add_argument("--changed-since", metavar="REVISION")
    parser.add_argument("--coverage", action="store_true")
    options, arguments = parser.parse_known_args()
    if arguments and (options.share or options.changed_since):
        parser.error("--share and --changed-since cannot be combined with arguments for pytest")
    signal.signal(signal.SIGTERM, end)
    if options.tier == "long":
        rotation.announce("random", rotation.of_day())
    elif options.tier == "integration" and not arguments:
        rotation.announce("corner", rotation.of_commit())
    pytest = COVERED_PYTEST if options.coverage else PYTEST
    if arguments:
        return run_pytest(options.tier, pytest, arguments)
    return run_tier(options.tier, pytest, options.share or WHOLE, options.changed_since)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except programs.MissingProgramError as error:
        sys.exit(str(error))
