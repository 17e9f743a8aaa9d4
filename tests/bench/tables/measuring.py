"""Measures one answer in a fresh process: ``python -m tables.measuring WAY QUESTION PATH``."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import psutil  # type: ignore[import-untyped]  # it has no types

PRUNED = "pandas, needed columns"


@dataclass(frozen=True)
class Cost:
    """What a process and its children have used, and their answer's size and fingerprint."""

    cpu_s: float
    peak_mb: float
    answer_mb: float
    answer: dict[str, float]


def measure(way: str, question: str, path: str, warm_up: str = "", **env: str) -> Cost:
    """Answer a question, after the same one on the small tables at ``warm_up``."""
    command = [sys.executable, "-m", "tables.measuring", way, question, path, warm_up]
    with (
        subprocess.Popen(
            command, stdout=subprocess.PIPE, cwd=Path(__file__).parents[1], env=os.environ | env
        ) as child,
        ThreadPoolExecutor(1) as thread,
    ):
        assert child.stdout is not None
        cpu_s, root = thread.submit(child.stdout.readline), psutil.Process(child.pid)
        peak_bytes, family, samples = 0, [root], 0
        while not wait([cpu_s], 0.01).done:
            samples += 1
            with contextlib.suppress(psutil.Error):
                family = family if samples % 20 else [root, *root.children(recursive=True)]
            peak_bytes = max(peak_bytes, sum(map(_private_bytes, family)))
        return Cost(float(cpu_s.result()), peak_bytes / 1e6, *json.loads(child.stdout.readline()))


def _private_bytes(process: psutil.Process) -> int:
    try:
        memory = process.memory_info()
    except psutil.Error:
        return 0
    return int(memory.rss - getattr(memory, "shared", 0))


def _cpu_s() -> float:
    living = sum(sum(each.cpu_times()[:4]) for each in psutil.Process().children(recursive=True))
    return time.process_time() + sum(os.times()[2:4]) + float(living)


def _main(way: str, question: str, path: str, warm_up: str) -> None:
    from tables import questions

    answer = partial(
        getattr(questions, f"by_{way.partition(',')[0].lower()}"), questions.QUESTIONS[question]
    )
    answer = partial(answer, prunes=True) if way == PRUNED else answer
    if warm_up:
        os.environ["VGD_TABLE_LAZY_ROWS"] = "100"  # so that the query process starts
        answer(warm_up)
        del os.environ["VGD_TABLE_LAZY_ROWS"]
        if way == "flow":
            sys.modules["vgd_kernel.equipment"].runtime_services.cache_clear()
    before_s = _cpu_s() if warm_up else 0
    table = answer(path)
    print(_cpu_s() - before_s, flush=True)
    print(json.dumps([table.memory_usage(deep=True).sum() / 1e6, questions.fingerprint(table)]))


if __name__ == "__main__":
    _main(*sys.argv[1:])
