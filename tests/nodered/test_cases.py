"""Cases recorded from Node-RED by `nodered_cases.record`, played on the engine, many at once."""

from __future__ import annotations

import asyncio
import os
import re
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from time import monotonic

import pytest
from fallbacks import use_posted_v8
from nodered_cases import load_cases, steady_loop
from nodered_cases.__main__ import Verdict, main, run_cases
from nodered_cases.case import Case
from nodered_cases.player import searchable_path
from nodered_cases.steady_loop import SteadyLoop

CASES = Path(__file__).parent / "cases"
"""Given with the project: the ordinary uses of each node type."""
RECORDED = Path(__file__).parent / "recorded"
"""Recorded for the project, one node type after the other, with their corner cases."""
FOLDERS = (CASES, RECORDED)
pytestmark = [pytest.mark.timeout(1200), pytest.mark.starts("node", "python", "sh")]
"""A folder's cases are played in its first test: minutes on a machine that does much besides."""


def uses_broker(case: Case) -> bool:
    return "mqtt" in case.get("fixtures", ())


@cache
def verdicts(session: pytest.Session, folder: Path, *, with_broker: bool) -> dict[str, Verdict]:
    """Play those cases of a folder that the run has selected."""
    test = test_the_engine_sends_what_node_red_sent
    names = {item.callspec.params["name"] for item in session.items if item.obj is test}
    cases = [case for case in load_cases(folder) if case["name"] in names]
    cases = [case for case in cases if uses_broker(case) == with_broker]
    results = run_cases(cases, built_only=False, raw=None, together=32)
    return {item.name: item for item in results}


def parameters() -> Iterator[object]:
    for folder in FOLDERS:
        for case in load_cases(folder):
            marks = [pytest.mark.exhaustive] if folder == RECORDED else []
            if uses_broker(case):
                marks.append(pytest.mark.needs("mosquitto"))
            yield pytest.param(
                folder, case["name"], uses_broker(case), marks=marks, id=case["name"]
            )


@pytest.mark.parametrize(("folder", "name", "with_broker"), list(parameters()))
def test_the_engine_sends_what_node_red_sent(folder, name, with_broker, request) -> None:
    verdict = verdicts(request.session, folder, with_broker=with_broker)[name]
    assert verdict.outcome == "passed", verdict.why


def differences(pattern: str, *, at_least: int) -> dict[str, str]:
    """Play the cases whose name or flow matches."""
    cases = [case for folder in FOLDERS for case in load_cases(folder)]
    cases = [case for case in cases if re.search(pattern, f"{case['name']} {case['flow']}")]
    assert len(cases) >= at_least
    found = run_cases(cases, built_only=False, raw=None, together=32)
    return {item.name: item.why for item in found if item.outcome != "passed"}


@pytest.mark.exhaustive
def test_functions_ask_their_host_and_are_kept_apart_on_the_portable_interface(monkeypatch) -> None:
    use_posted_v8(monkeypatch)
    topics = "answers|buffer-whole|globals|kinds|node-breadth|odd-values|reads|red-util|sets|this"
    assert differences(f"^(fn-real-a|yaml-binary|function-({topics}))", at_least=20) == {}


@pytest.mark.long
def test_all_functions_and_expressions_give_the_same_results_on_the_fallbacks(monkeypatch) -> None:
    use_posted_v8(monkeypatch)
    assert differences("'type': 'function'|jsonata|'reduceExp': '[^']", at_least=600) == {}


def test_the_command_prints_a_line_per_case_and_the_sum(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main([str(CASES), "--only", "change-move,split-text-lines", "--raw", str(tmp_path)]) == 0
    out = capsys.readouterr().out.splitlines()
    assert out[-1] == "2 passed, 0 failed"
    assert out[0].split() == ["passed", "change-move"]
    assert sorted(file.name for file in tmp_path.iterdir()) == [
        "change-move.json",
        "split-text-lines.json",
    ]


def test_a_case_that_differs_makes_the_command_fail(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text = (CASES / "split-fixed-length.json").read_text(encoding="utf-8")
    changed = text.replace('"sink": "out"', '"sink": "elsewhere"', 1)
    (tmp_path / "split-fixed-length.json").write_text(changed, encoding="utf-8")
    assert main([str(tmp_path)]) == 1
    assert "0 passed, 1 failed" in capsys.readouterr().out


def test_a_case_of_a_type_that_is_not_built_is_not_run_when_asked(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text = (CASES / "split-fixed-length.json").read_text(encoding="utf-8")
    (tmp_path / "other.json").write_text(
        text.replace('"type": "split"', '"type": "not-built"'), encoding="utf-8"
    )
    assert main([str(tmp_path), "--types-built-only"]) == 0
    assert "type not-built is not implemented" in capsys.readouterr().out
    assert main([str(tmp_path)]) == 1


def test_the_path_of_a_case_has_only_folders_that_the_user_may_search(tmp_path: Path) -> None:
    locked = tmp_path / "locked"
    locked.mkdir(mode=0)
    folders = [str(tmp_path), str(locked), str(locked / "bin")]
    expected = folders if os.access(locked, os.X_OK) else folders[:1]  # root may search all
    path = searchable_path({"PATH": os.pathsep.join(folders)})
    locked.rmdir()
    assert path.split(os.pathsep) == expected


def test_on_a_busy_machine_what_is_due_earlier_has_its_consequences_first() -> None:
    seen: list[str] = []

    def consequence(name: str) -> None:
        seen.append(f"after {name}")

    async def play() -> float:
        loop = asyncio.get_running_loop()
        began_s = loop.time()
        for number, name in enumerate(("timer", "message"), 1):
            loop.call_later(number / 1000, seen.append, name)
            loop.call_later(number / 1000, loop.call_soon, consequence, name)
        busy_until_s = monotonic() + 0.02
        while monotonic() < busy_until_s:
            pass
        await asyncio.sleep(0.003)
        return loop.time() - began_s

    with asyncio.Runner(loop_factory=SteadyLoop) as runner:
        assert runner.run(play()) < 0.01
    assert seen == ["timer", "after timer", "message", "after message"]


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells who is at work")
def test_time_stands_still_while_a_process_works() -> None:
    async def play() -> float:
        loop = asyncio.get_running_loop()
        code = "import time\nwhile time.process_time() < 0.3: pass"
        process = await asyncio.create_subprocess_exec(sys.executable, "-S", "-c", code)
        await process.wait()
        return loop.time()

    with asyncio.Runner(loop_factory=SteadyLoop) as runner:
        assert runner.run(play()) < 0.2


def test_a_circle_without_a_pause_does_not_stop_the_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(steady_loop, "BUSY_S", 0.02)

    async def play() -> None:
        circle = asyncio.ensure_future(turn())
        await asyncio.sleep(0.01)
        circle.cancel()

    async def turn() -> None:
        while True:
            await asyncio.sleep(0)

    with asyncio.Runner(loop_factory=SteadyLoop) as runner:
        runner.run(play())


def test_an_empty_folder_is_an_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([str(tmp_path)]) == 2
    assert "No test case files" in capsys.readouterr().err
