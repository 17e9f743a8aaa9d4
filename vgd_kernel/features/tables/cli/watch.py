"""``vgd watch``: runs a script or a notebook, and reports its pandas steps and findings."""

import argparse
import json
import signal
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from vgd_kernel.cli.terminal import visible
from vgd_kernel.model.errors import FlowError

NAME = "watch"
HELP = "run a pandas script or notebook, and print its steps and findings to standard error"
PERMISSION = ""

_CODE_WIDTH = 72
_NO_STEPS = "Nothing was checked, because only pandas is watched."

Json = Mapping[str, Any]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.usage = "%(prog)s [-h] [--json] FILE [ARGS ...]"
    parser.add_argument(
        "words", metavar="FILE [ARGS ...]", nargs=argparse.REMAINDER,
        help="a Python script and its arguments, or a notebook (.ipynb)",
    )  # fmt: skip


def run(arguments: argparse.Namespace) -> int:
    """Run the file, and return the exit code that ``python`` would give."""
    from vgd_kernel.features.tables.watching.findings import check_before_dropping
    from vgd_kernel.features.tables.watching.recording.programs import run_notebook, run_script
    from vgd_kernel.features.tables.watching.summary import summary_of

    file, argv = _file_and_arguments(arguments.words)
    # Python must shut down as usual, or the files that the script has left open lose their end.
    arguments.own_process = False
    report = sys.stderr  # the script may replace it
    cells = _cell_numbers(file) if file.endswith(".ipynb") else None
    if cells is not None:
        recording = run_notebook(file, prepare=check_before_dropping)
    else:
        recording = run_script(file, argv, prepare=check_before_dropping)
    code = _exit_code(recording.error)
    is_interrupted = isinstance(recording.error, KeyboardInterrupt)
    summary = summary_of(recording, check=not is_interrupted)
    if arguments.json:
        lines = [json.dumps(step, ensure_ascii=False) for step in summary["steps"]]
        lines += [json.dumps({"fault": summary["fault"]})] if summary["fault"] else []
    else:
        lines = [visible(line) for line in _report(summary, cells)]
    with suppress(OSError, ValueError):  # the script has closed it, or its reader is gone
        sys.stdout.flush()
    with suppress(OSError, ValueError):
        report.writelines(f"{line}\n" for line in lines)
    return code


def _file_and_arguments(command: Sequence[str]) -> tuple[str, list[str]]:
    if not command:
        raise FlowError("Specify the script or notebook to run, as in: vgd watch clean.py")
    file, *argv = command
    if not Path(file).is_file():
        raise FlowError(f"{file} is not a file. Specify a Python script or a notebook.")
    if argv and file.endswith(".ipynb"):
        raise FlowError("A notebook takes no arguments. Put the options of vgd before its name.")
    return file, argv


def _cell_numbers(file: str) -> dict[str, int]:
    """Return the number of each cell of a notebook, by the ID that its steps have."""
    import nbformat

    from vgd_kernel.features.tables.watching.recording.programs import cell_id

    try:
        cells = nbformat.read(file, as_version=4).cells
    except (OSError, ValueError, AttributeError, nbformat.ValidationError) as error:
        raise FlowError(f"{file} cannot be read as a notebook: {error}") from None
    return {cell_id(cell, number): number for number, cell in enumerate(cells, 1)}


def _exit_code(error: BaseException | None) -> int:
    """Print the exception that ended the code as Python does, and return Python's exit code."""
    if error is None:
        return 0
    if not isinstance(error, SystemExit):
        sys.excepthook(type(error), error, error.__traceback__)
        return 128 + signal.SIGINT if isinstance(error, KeyboardInterrupt) else 1
    if error.code is None or isinstance(error.code, int):
        return error.code or 0
    print(error.code, file=sys.stderr)
    return 1


def _report(summary: Json, cells: Mapping[str, int] | None) -> Iterator[str]:
    """Yield a table of the steps, and then the findings."""
    steps = summary["steps"]
    places = [_place(step, cells) for step in steps]
    heading = "CELL:LINE" if cells else "LINE"
    width = max(len(place) for place in (heading, *places))
    yield ""
    if steps:
        yield f"{heading:>{width}}  {'ROWS':>11}  {'RELATION':8}  CODE"
    for place, step in zip(places, steps, strict=True):
        yield f"{place:>{width}}  {step['rows']:>11,}  {step['relation']:8}  {_label(step)}"
    findings = [
        f"{place:>{width}}  {finding['text']}"
        for place, step in zip(places, steps, strict=True)
        for finding in step["findings"]
    ]
    totals = f"{_counted(len(steps), 'pandas step')}, {_counted(len(findings), 'finding')}"
    if unchecked := sum(not step["is_checked"] for step in steps):
        totals += f", {_counted(unchecked, 'step')} not checked"
    yield from ("", totals) if steps else (totals, _NO_STEPS)
    yield from findings
    if summary["fault"]:
        yield f"The recording ended early: {summary['fault']}"


def _place(step: Json, cells: Mapping[str, int] | None) -> str:
    cell_or_module = (cells or {}).get(step["cell"]) if step["cell"] else step["file"]
    return f"{cell_or_module}:{step['line']}" if cell_or_module else str(step["line"])


def _label(step: Json) -> str:
    code = " ".join(step["code"].split())
    if len(code) > _CODE_WIDTH:
        code = f"{code[: _CODE_WIDTH - 3]}..."
    if "turns" in step:
        code += f"  ({_counted(len({each['turn'] for each in step['turns']}), 'turn')})"
    return code if step["is_checked"] else f"{code}  (not checked)"


def _counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"
