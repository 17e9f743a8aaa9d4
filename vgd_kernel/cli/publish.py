"""``vgd publish [FOLDER]``: build a package of node types and check what was built.

The checks and the package's tests run against the wheel rather than the source tree, so they detect
missing files. They run in separate processes, because this one may have imported an older version.
"""

import argparse
import importlib.util
import json
import os
import shutil
import sys
import tempfile
import zipfile
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path

from vgd_kernel.cli import durations
from vgd_kernel.cli.terminal import say
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.authoring.review import Finding

NAME = "publish"
HELP = (
    "build and check a node package (exit code 0: ready to upload, 1: problems found, 2: not a "
    "package)"
)
PERMISSION = ""
EPILOG = """\
Builds the wheel, checks its metadata, node types, docs and example flows, and runs the package's
tests against it. If there are no errors, the wheel is saved in dist. Nothing is uploaded. This runs
the package's code, so only check packages that you trust. Its dependencies must be installed.
"""

SHOWN_LINES = 25
"""The number of trailing output lines that are shown for a failed step."""
NO_TESTS = 5
"""Exit code of pytest."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.epilog = EPILOG
    parser.add_argument(
        "folder", nargs="?", type=Path, default=Path(), metavar="FOLDER",
        help="folder that contains pyproject.toml (default: current directory)",
    )  # fmt: skip
    parser.add_argument("--strict", action="store_true", help="treat warnings as errors")
    parser.add_argument(
        "--no-isolation", action="store_true",
        help="build with the installed packages, for use without a package index",
    )  # fmt: skip
    parser.add_argument(
        "--timeout", type=durations.seconds, default=600, metavar="S",
        help="timeout for each step in seconds (default: 600)",
    )  # fmt: skip


def run(arguments: argparse.Namespace) -> int:
    """Print all problems. Returns 1 if one of them blocks publishing."""
    folder = arguments.folder.resolve()
    if not (folder / "pyproject.toml").is_file():
        raise FlowError(
            f"{folder} has no pyproject.toml. Run this in a package folder, or create one with "
            "`vgd new node-package NAME`."
        )
    for tool in ("pip", "pytest"):
        if importlib.util.find_spec(tool) is None:
            raise FlowError(
                f"{tool} is not installed in the same environment as vgd. Install it there."
            )
    with tempfile.TemporaryDirectory(prefix="vgd-publish-") as scratch:
        findings = list(_check(folder, Path(scratch), arguments))
        errors = sum(arguments.strict or each.severity == "error" for each in findings)
        wheel = None if errors else _keep(next(Path(scratch).glob("*.whl")), folder / "dist")
    for finding in findings:
        if arguments.json:
            print(json.dumps(asdict(finding)))
        else:
            for line in f"{finding.where}: {finding.severity}: {finding.text}".split("\n"):
                say(line)
    if arguments.json:
        print(json.dumps({"errors": errors, "wheel": wheel and str(wheel)}))
    elif wheel:
        say(f"Ready: {wheel}. Upload it to your package index, for example with `twine upload`.")
    else:
        say(f"Not ready: {errors} to fix.")
    return 1 if errors else 0


def _check(folder: Path, scratch: Path, arguments: argparse.Namespace) -> Iterator[Finding]:
    from vgd_kernel.settings import whole_environment
    from vgd_kernel.system import process

    unpacked, report = scratch / "wheel", scratch / "findings.json"
    environment = whole_environment()

    def step(title: str, *command: str | Path) -> tuple[int, str]:
        if not arguments.json:
            say(f"{title}…", error=True)
        try:
            words = [sys.executable, "-P", "-m", *command]
            done = process.run(
                words,
                cwd=folder,
                env=environment,
                stderr=process.STDOUT,
                timeout_s=arguments.timeout,
            )
        except process.TimeoutExpired:
            return (
                1,
                f"  Timed out after {arguments.timeout:g} s. Use --timeout to allow more time.",
            )
        lines = process.last_lines(done.stdout, SHOWN_LINES).splitlines()
        return done.returncode, "\n".join(f"  {line}" for line in lines)

    isolation = ["--no-build-isolation"] if arguments.no_isolation else []
    code, output = step(
        "Building", "pip", "wheel", "-q", "--no-deps", *isolation, "-w", scratch, "."
    )
    if code:
        yield Finding("error", "pyproject.toml", f"the build failed:\n{output}")
        return
    with zipfile.ZipFile(next(scratch.glob("*.whl"))) as wheel:
        wheel.extractall(unpacked)
    paths = filter(None, (str(unpacked), environment.get("PYTHONPATH")))
    environment |= {"PYTHONPATH": os.pathsep.join(paths), "PYTHONDONTWRITEBYTECODE": "1"}

    _, output = step("Checking", "vgd_kernel.cli.publish_process", unpacked, report)
    if report.exists():
        yield from (Finding(**each) for each in json.loads(report.read_text("utf-8")))
    else:
        yield Finding("error", "the package", f"the check exited unexpectedly:\n{output}")

    code, output = step("Testing", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider")
    if code:
        text = (
            "no tests were found. Add at least one."
            if code == NO_TESTS
            else f"the tests failed:\n{output}"
        )
        yield Finding("error", "tests", text)


def _keep(wheel: Path, folder: Path) -> Path:
    try:
        folder.mkdir(exist_ok=True)
        return Path(shutil.copy(wheel, folder))
    except OSError as error:
        raise FlowError(f"Could not write the wheel to {folder}: {error.strerror}.") from None
