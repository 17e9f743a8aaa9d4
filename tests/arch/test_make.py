"""What the Makefile says before it does anything."""

from __future__ import annotations

import json
import os
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest
import run_tests
import tiers

ROOT = Path(__file__).parents[2]

pytestmark = pytest.mark.starts("make", "python", "sh")


def tool(name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, str(ROOT / "tests/tools" / name), *arguments],
        capture_output=True, text=True, check=False,
    )  # fmt: skip


def test_a_busy_port_is_a_clear_message() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        done = tool("free_port.py", str(port))
    assert done.returncode == 1
    assert f"port {port} is busy" in done.stderr
    assert "make lab PORT=" in done.stderr


@pytest.mark.parametrize("port", ["none", "0", "70000", "-1"])
def test_a_port_that_is_none_is_a_clear_message(port: str) -> None:
    done = tool("free_port.py", port)
    assert done.returncode == 1
    assert f"PORT={port} is not a number from 1 to 65535" in done.stderr


def test_plain_make_lists_the_targets() -> None:
    done = subprocess.run(["make"], cwd=ROOT, capture_output=True, text=True, check=True)
    tests = ("test", "test-integration", "test-long", "test-all")
    for target in (*tests, "lab", "demo", "check", "bench", "build", "fix", "clean"):
        assert f"\n{target} " in f"\n{done.stdout}"


def test_this_machine_has_what_make_needs() -> None:
    done = tool("require.py")
    assert (done.returncode, done.stderr) == (0, "")


@pytest.fixture
def hearing_interrupts() -> Iterator[None]:
    """What a shell has put into the background ignores SIGINT, and its children would, too."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, before)


@pytest.mark.usefixtures("hearing_interrupts")
def test_the_runner_of_the_tests_ends_with_all_that_it_started(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # ours take seconds to import
    started = "import subprocess, sys, time\ndef test_it():\n    child = subprocess.Popen("
    started += "[sys.executable, '-c', 'import time; time.sleep(99)'], start_new_session=True)\n"
    started += "    print('pid', child.pid, flush=True)\n    time.sleep(99)\n"
    (tmp_path / "test_long.py").write_text(started)
    runner = subprocess.Popen(
        [sys.executable, str(ROOT / "tests/tools/run_tests.py"), "unit", str(tmp_path), "-s", "-p",
         "no:cacheprovider", "--rootdir", str(tmp_path)],
        stdout=subprocess.PIPE, text=True,
    )  # fmt: skip
    assert runner.stdout is not None
    line = next(line for line in runner.stdout if "pid " in line)
    child = psutil.Process(int(line.rpartition("pid ")[2]))
    family = [child, *psutil.Process(runner.pid).children()]
    runner.terminate()
    runner.communicate(timeout=60)
    assert runner.returncode == 128 + signal.SIGTERM
    assert psutil.wait_procs(family, timeout=30)[1] == []


@pytest.mark.parametrize(("tier", "total"), [("unit", 1), ("integration", 4), ("long", 1)])
def test_every_test_file_is_in_exactly_one_part(
    tier, total, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(ROOT)
    patterns = (":(glob)tests/**/test_*.py", ":(glob)tests/**/*_test.py")  # those of pytest
    tracked = subprocess.check_output(["git", "ls-files", *patterns], text=True).splitlines()
    expected = set(filter(Path.exists, map(Path, tracked)))
    expected = {file for file in expected if tiers.may_have_tests(file, tier)}
    candidates, files = run_tests.files_of(tier), []
    for number in range(1, total + 1):
        parts = run_tests.files_by_part(tier, candidates, run_tests.Share(number, total))
        files += [file for part in parts.values() for file in part]
    assert len(files) == len(set(files))
    assert set(files) >= expected


@pytest.mark.parametrize(
    ("outcome", "exit_code", "summary", "code"),
    [
        ("passed", 0, "2 passed, 0 failed", 0),
        ("failed", 1, "1 passed, 1 failed", 1),
        ("skipped", 0, "1 passed, 0 failed, 1 skipped", 1),
        ("passed", 139, "2 passed, 1 failed", 1),
    ],
)
def test_a_run_names_the_slowest_tests_and_ends_with_a_summary(
    outcome, exit_code, summary, code, tmp_path, monkeypatch, capsys
) -> None:
    monkeypatch.setitem(run_tests.BUDGET_S, "unit", 0)
    monkeypatch.setattr(run_tests, "ARTIFACTS", tmp_path)

    def part(name, outcome, duration_s, exit_code):
        (results := tmp_path / f"{name}.jsonl").write_text(
            json.dumps([name, outcome, duration_s]) + "\n"
        )
        return run_tests.Part(name, ["sh", "-c", f"echo output; exit {exit_code}"], results)

    parts = [part("quick", "passed", 1, 0), part("slow", outcome, 2, exit_code)]
    assert run_tests.run_parts("unit", parts) == code
    *before, warning, last = capsys.readouterr().out.splitlines()
    assert before.index("2.00\tslow") + 1 == before.index("1.00\tquick")
    assert ("output" in before) == bool(exit_code)
    assert warning.startswith("WARNING: they should take at most")
    assert last == summary


def test_the_summary_says_why_a_web_test_failed(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(run_tests, "ARTIFACTS", tmp_path)
    monkeypatch.chdir(tmp_path)
    test = {"fullName": "opens", "status": "failed", "failureMessages": ["No form\n    at a.ts:3"]}
    results = tmp_path / "web.json"
    results.write_text(json.dumps({"testResults": [{"name": "a.ts", "assertionResults": [test]}]}))
    assert (
        run_tests.run_parts("unit", [run_tests.Part("web", ["sh", "-c", "exit 1"], results)]) == 1
    )
    assert "FAILED a.ts::opens\n    No form at a.ts:3\n" in capsys.readouterr().out


def test_the_first_result_is_shown_before_the_other_parts_start(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(run_tests, "ARTIFACTS", tmp_path)
    monkeypatch.chdir(tmp_path)
    os.mkfifo("started")
    row = json.dumps(["test", "passed", 0])
    commands = {  # the first part ends only when the second runs
        run_tests.FIRST: f"echo '{row}' > 0.jsonl; cat started",
        "second": "echo > started; cp 0.jsonl 1.jsonl",
    }
    parts = [
        run_tests.Part(title, ["sh", "-c", command], tmp_path / f"{number}.jsonl")
        for number, (title, command) in enumerate(commands.items())
    ]
    assert run_tests.run_parts("unit", parts) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[1].endswith("1 tests done, 0 failing; 2 of 2 parts left")
    assert lines[-1] == "2 passed, 0 failed"


def test_ci_runs_each_tier_but_the_long_one_once() -> None:
    commands = re.findall(r"^make (\S+)$", (ROOT / ".ci/run").read_text("utf-8"), re.M)
    assert commands == ["test", "check", "test-integration"]
