"""``vgd test FILE...``: run the test cases of flows."""

import argparse
import json
from collections.abc import Mapping
from pathlib import Path
from xml.etree import ElementTree

from vgd_kernel.cli import durations
from vgd_kernel.cli.files import flow_file, read_flow
from vgd_kernel.cli.shutdown import ensure_exit
from vgd_kernel.cli.terminal import say
from vgd_kernel.system.tasks import run_blocking
from vgd_kernel.testing import CaseResults, run_cases
from vgd_kernel.testing.run_case import CASE_TIMEOUT_S

NAME = "test"
HELP = "run the test cases in flow files (exit code 0: all passed, 1: some failed, 2: not run)"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "files", metavar="FILE", nargs="+", help="flow file, or - for standard input"
    )
    parser.add_argument(
        "--only",
        default="",
        metavar="TEXT",
        help="run only test cases whose name contains this text",
    )
    parser.add_argument("--junit", metavar="FILE", help="also write a JUnit XML report")
    parser.add_argument(
        "--timeout", type=durations.seconds, default=CASE_TIMEOUT_S, metavar="S",
        help=f"timeout per test case in seconds (default: {CASE_TIMEOUT_S:g})",
    )  # fmt: skip


def run(arguments: argparse.Namespace) -> int:
    """Run the cases and print a line for each. Returns 1 if one fails."""
    return run_blocking(_run(arguments))


async def _run(arguments: argparse.Namespace) -> int:
    played: dict[str, CaseResults] = {}
    for file in arguments.files:
        flow = read_flow(file)
        played[file] = await run_cases(
            flow, only=arguments.only, timeout_s=arguments.timeout, file=flow_file(file)
        )
        for result in played[file]:
            if arguments.json:
                print(json.dumps({"file": file, **result.to_json()}, ensure_ascii=False))
            else:
                say(f"{file}: {result}")
    code = _end(arguments, played)
    ensure_exit(arguments, code)
    return code


def _end(arguments: argparse.Namespace, played: Mapping[str, CaseResults]) -> int:
    """Write the report and the summary, and return the exit code."""
    if arguments.junit:
        Path(arguments.junit).write_bytes(junit(played))
    together = CaseResults(result for results in played.values() for result in results)
    if len(together) == 0 and not arguments.json:
        what = f'matching "{arguments.only}"' if arguments.only else "in these flows"
        print(
            f'No test cases were found {what}. Add them to a tab under "vgd": {{"tests": [...]}}.'
        )
    elif not arguments.json:
        print(together.summary)
    return 0 if together.passed else 1


def junit(played: Mapping[str, CaseResults]) -> bytes:
    """Return a report in JUnit's XML: a suite per file, a case per case."""
    root = ElementTree.Element("testsuites")
    for file, results in played.items():
        suite = ElementTree.SubElement(
            root, "testsuite", name=file, tests=str(len(results)),
            failures=str(len(results.failed)), errors="0",
            time=f"{sum(result.took_s for result in results):.3f}",
        )  # fmt: skip
        for result in results:
            case = ElementTree.SubElement(
                suite, "testcase", name=result.name, classname=file, time=f"{result.took_s:.3f}"
            )
            if not result.passed:
                failure = ElementTree.SubElement(case, "failure", message=result.failures[0])
                failure.text = "\n".join(result.failures)
    ElementTree.indent(root)
    return bytes(ElementTree.tostring(root, encoding="utf-8", xml_declaration=True))
