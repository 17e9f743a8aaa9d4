"""Runs a folder of Node-RED conformance cases: ``python -m nodered_cases``."""

import argparse
import asyncio
import json
import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Literal

from nodered_cases.case import Case, load_cases, missing
from nodered_cases.judge import judge
from nodered_cases.player import play
from nodered_cases.steady_loop import SteadyLoop
from vgd_kernel.model.registry import Registry, installed


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of one case.

    Attributes:
        name: The case.
        outcome: ``not run`` when it needs what is not built here.
        why: Empty when it passed.
    """

    name: str
    outcome: Literal["passed", "failed", "not run"]
    why: str = ""

    def __str__(self) -> str:
        """Return the line that the command prints."""
        return f"{self.outcome:8} {self.name}" + (f": {self.why}" if self.why else "")


async def verdict(
    case: Case, registry: Registry, *, built_only: bool, raw: Path | None = None
) -> Verdict:
    """Play and judge one case."""
    name, lacks = str(case["name"]), missing(case, registry)
    if lacks:
        return Verdict(name, "not run" if built_only else "failed", lacks)
    try:
        record = await play(case, registry)
    except Exception as error:  # noqa: BLE001 - one case must not end the others: it is reported
        return Verdict(name, "failed", f"{type(error).__name__}: {error}")
    if raw is not None:
        text = json.dumps(record)
        (raw / f"{name}.json").write_text(text, encoding="utf-8", newline="\n")
    why = judge(case, record)
    return Verdict(name, "failed" if why else "passed", why)


def run_cases(
    cases: Sequence[Case], *, built_only: bool, raw: Path | None, together: int
) -> list[Verdict]:
    """Run cases concurrently, because they mostly wait.

    Commands that sleep use real time, which runs ahead of the loop's time while that waits for
    other cases. So a case that fails is run again alone, and that result counts.
    """
    with asyncio.Runner(loop_factory=SteadyLoop) as runner:
        return runner.run(_run_cases(cases, built_only=built_only, raw=raw, together=together))


async def _run_cases(
    cases: Sequence[Case], *, built_only: bool, raw: Path | None, together: int
) -> list[Verdict]:
    registry, gate = installed(), asyncio.Semaphore(together)

    async def one(case: Case) -> Verdict:
        async with gate:
            return await verdict(case, registry, built_only=built_only, raw=raw)

    verdicts = list(await asyncio.gather(*(one(case) for case in cases)))
    for index, case in enumerate(cases):
        if together > 1 and verdicts[index].outcome == "failed":
            verdicts[index] = await verdict(case, registry, built_only=built_only, raw=raw)
    return verdicts


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the cases of a folder; return 1 when one failed, 2 when there is none."""
    parser = argparse.ArgumentParser(
        prog="python -m nodered_cases",
        description="Replay the test cases recorded from Node-RED.",
    )
    parser.add_argument("folder", type=Path, metavar="CASES_DIR")
    parser.add_argument(
        "--raw", type=Path, metavar="RAW_DIR", help="write the raw records to this folder"
    )
    parser.add_argument("--json", action="store_true", help="print one JSON document")
    parser.add_argument(
        "--types-built-only", action="store_true", help="skip cases that need other node types"
    )
    parser.add_argument("--only", default="", metavar="A,B", help="names of the cases to run")
    parser.add_argument(
        "--together", type=int, default=8, metavar="N", help="number of cases to run in parallel"
    )
    options = parser.parse_args(arguments)
    try:
        cases = load_cases(options.folder)
    except FileNotFoundError as error:
        print(error, file=sys.stderr)
        return 2
    if options.only:
        cases = [case for case in cases if case["name"] in options.only.split(",")]
    if options.raw is not None:
        options.raw.mkdir(parents=True, exist_ok=True)
    verdicts = run_cases(
        cases, built_only=options.types_built_only, raw=options.raw, together=options.together
    )
    _print(verdicts, as_json=options.json)
    return 1 if any(item.outcome == "failed" for item in verdicts) else 0


def _print(verdicts: Sequence[Verdict], *, as_json: bool) -> None:
    counts = {
        outcome: sum(item.outcome == outcome for item in verdicts)
        for outcome in ("passed", "failed", "not run")
    }
    if as_json:
        print(json.dumps({"cases": [asdict(item) for item in verdicts], **counts}))
        return
    for item in verdicts:
        print(item)
    rest = f", {counts['not run']} not run" if counts["not run"] else ""
    print(f"{counts['passed']} passed, {counts['failed']} failed{rest}")


if __name__ == "__main__":
    sys.exit(main())
