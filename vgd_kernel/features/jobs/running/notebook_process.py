"""The child process that executes one notebook with papermill; see `child.serve`.

To start quickly, it skips the imports of papermill that no run needs.
"""

import gc
import json
import re
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.child import ParentChannel, serve
from vgd_kernel.features.jobs.running.folder import KERNEL_START_VARIABLE
from vgd_kernel.features.jobs.running.kernel_exit import KernelEndedError
from vgd_kernel.features.jobs.running.kernels import missing_kernel
from vgd_kernel.features.jobs.running.notebook_parameters import (
    JUPYTEXT_SUFFIX,
    notebook_parameters,
    read_notebook,
)
from vgd_kernel.features.jobs.running.parameters import TargetError, due_source, object_source
from vgd_kernel.features.jobs.running.results import notebook_results
from vgd_kernel.services.confinement.meter import memory_error
from vgd_kernel.system.patches import defer_iri_grammar
from vgd_kernel.toolkit.security.confinement import Policy, SandboxError
from vgd_kernel.toolkit.security.redaction import conceal

_COLOURS = re.compile(r"\x1b\[[\d;]*m")
_ARROW = re.compile(r"^-+> (\d+) (.*)$", re.MULTILINE)
"""IPython's marker for the line of each frame; the cell's frame comes first."""
_NO_PYTHON = re.compile(r" \(\d+\.py, line (\d+)\)$")
"""The location at the end of a syntax error; its numbered file name means nothing to users."""
_DIED = "Kernel died before replying"
"""The message of jupyter_client, which has no exception class for this error."""
_REFUSAL = re.compile(r"(?i)permission|not permitted|connect|resol|ModuleNotFound|unable to open")
_IN_SANDBOX = (
    " The notebook ran in the flow's sandbox. The sandbox blocks network access, subprocesses, "
    "and files that have not been granted. To grant a file, the owner runs `vgd sandbox grant "
    "NAME --read PATH` (or --write); `--node notebook` runs notebooks outside the sandbox. For "
    "a job, add --job."
)
_INJECTED = "injected-parameters"
_EXPECTED = "raises-exception"


def execute(task: Mapping[str, Any], reports: ParentChannel) -> dict[str, Any]:
    """Execute a notebook and return what it recorded.

    Args:
        task: ``target`` (the notebook), ``output`` (where the executed copy goes), ``parameters``,
            ``kernel`` (the name of another one than the notebook's; may be empty),
            ``due_parameter``, ``kernel_start_s``, ``secrets`` (the strings to mask), ``shown`` (the
            parameters without them) and perhaps ``sandbox``, ``record_pandas`` and
            ``is_in_series``.
        reports: Gets the progress, cell by cell.

    Raises:
        TargetError: A cell raised, or the kernel is not there, does not start or ended.
    """
    defer_iri_grammar()
    from jupyter_client.kernelspec import NoSuchKernel
    from nbclient.exceptions import DeadKernelError
    from papermill.exceptions import PapermillExecutionError

    notebook, kernel = Path(task.get("source", task["target"])), task.get("kernel", "")
    at, task = _Cells(reports), {**task, "unmasked": []}
    for secret in task["secrets"]:
        conceal(secret)
    try:
        executed = _execute_on_free_ports(notebook, task, at)
    except SandboxError as error:
        raise SandboxError(f"{notebook.name}, cell {at.number}: {error}", error.kind) from None
    except PapermillExecutionError as error:
        sys.stderr.write(_COLOURS.sub("", "\n".join(error.traceback)) + "\n")
        if "sandbox" in task and error.ename.endswith("MemoryError"):
            limit = memory_error(Policy(**task["sandbox"]["limits"]))
            raise SandboxError(f"{notebook.name}, cell {at.number}: {limit}", "memory") from None
        raise TargetError(
            f"{notebook.name}, cell {at.number}{_line(error)}: {error.ename}: "
            f"{_NO_PYTHON.sub('', error.evalue).removesuffix('.')}. See the log or the "
            f"executed copy {Path(task['output']).name} for the full traceback."
            + (_IN_SANDBOX if "sandbox" in task and _REFUSAL.search(str(error)) else ""),
            step=f"{notebook.name}, cell {at.number}",
            original_type=error.ename,
        ) from None
    except NoSuchKernel as error:
        raise TargetError(missing_kernel(notebook, error.name, kernel)) from None
    except KernelEndedError as error:
        line = _at_line(error.line, error.source) if error.line else ""
        step = f"{notebook.name}, cell {at.number}"
        raise TargetError(
            f"{step}{line}: {error}", step=step, original_type="Kernel exit"
        ) from None
    except DeadKernelError:
        raise TargetError(
            f"{notebook.name}: the kernel died after the last cell. See the run's log."
        ) from None
    except RuntimeError as error:  # jupyter_client's, for a kernel that does not answer
        if at.number:
            raise
        raise TargetError(
            f"The kernel for {notebook.name} did not start within {task['kernel_start_s']} s: "
            f"{error}. See the run's log. If the kernel needs more time, increase "
            f"{KERNEL_START_VARIABLE}."
        ) from None
    unmasked = notebook_results({"cells": [{"outputs": task["unmasked"]}]})
    return {name: unmasked.get(name, value) for name, value in notebook_results(executed).items()}


def _execute_on_free_ports(notebook: Path, task: Mapping[str, Any], at: _Cells) -> Any:
    """Execute a notebook; a kernel that dies as it starts gets a second start.

    Jupyter chooses a kernel's ports seconds before the kernel binds them, and the system may give
    one to another process meanwhile. A Jupyter server, too, starts it again with new ones.
    """
    try:
        return _execute(notebook, task, at)
    except RuntimeError as error:
        if at.number or _DIED not in str(error):
            raise
    sys.stderr.write("--- the kernel died during startup and is being restarted\n")
    return _execute(notebook, task, at)


def _execute(notebook: Path, task: Mapping[str, Any], at: _Cells) -> Any:
    """Execute a notebook as papermill does, but tolerate errors that are tagged as expected."""
    import papermill
    from jupyter_client.kernelspec import KernelSpecManager
    from papermill.engines import papermill_engines
    from papermill.iorw import write_ipynb
    from papermill.translators import translate_parameters

    from vgd_kernel.features.jobs.running.notebook_client import JobEngine, kernel_options

    kernel, output = task.get("kernel") or None, task["output"]
    if notebook.suffix == JUPYTEXT_SUFFIX:  # papermill reads only JSON
        Path(output).write_text(json.dumps(read_notebook(notebook)), encoding="utf-8", newline="\n")
        notebook = Path(output)
    # papermill fills names of files in as it does texts: braces would be names of parameters
    source, copy = (str(path).replace("{", "{{").replace("}", "}}") for path in (notebook, output))
    language = _language(notebook, kernel)
    prepared = papermill.execute_notebook(
        source, copy, task["shown"], language=language, kernel_name=kernel, prepare_only=True
    )
    if kernel:  # the copy opens with the kernel that made it
        spec = KernelSpecManager().get_kernel_spec(kernel)
        prepared.metadata["kernelspec"] = {
            "name": kernel, "display_name": spec.display_name, "language": spec.language,
        }  # fmt: skip
    _inject_objects(prepared, task)
    name = papermill_engines.nb_kernel_name(None, prepared, kernel)
    if task["secrets"]:  # they are assigned after the injected cell, by code that is not saved
        hidden = {k: v for k, v in task["parameters"].items() if v != task["shown"][k]}
        language = papermill_engines.nb_language(None, prepared, language)
        task = {**task, "secret_source": translate_parameters(name, language, hidden)}
    with kernel_options(name, task.get("sandbox")) as options:
        executed = JobEngine.execute_notebook(
            prepared,
            name,
            output_path=output,
            progress_bar=False,
            reports=at.reports,
            task=task,
            startup_timeout=task["kernel_start_s"],
            stdout_file=sys.stderr,
            stderr_file=sys.stderr,
            on_notebook_start=at.begin,
            on_cell_start=at.start,
            **options,
        )
    _raise_for_errors(executed, output)
    write_ipynb(executed, output)
    return executed


def _inject_objects(prepared: Any, task: Mapping[str, Any]) -> None:
    """Give the due time and declared dates and decimals their types; papermill injects JSON."""
    for name, parameter in (notebook_parameters(prepared) or {}).items():
        if (value := task["shown"].get(name)) is None:
            continue
        is_due = name == task["due_parameter"] and parameter.time_type
        if source := (due_source if is_due else object_source)(parameter, value):
            cell = next(cell for cell in prepared.cells if _count([cell], _INJECTED))
            cell.source += f"{name} = {source}\n"


def _raise_for_errors(executed: Any, output: str) -> None:
    """Raise papermill's error for the first cell that failed; nbclient's tag marks expected ones.

    Raises:
        PapermillExecutionError: A cell failed; the executed copy shows which.
    """
    from papermill.exceptions import PapermillExecutionError
    from papermill.execute import raise_for_execution_errors
    from papermill.iorw import write_ipynb

    expected = [cell for cell in executed.cells if _count([cell], _EXPECTED) and "outputs" in cell]
    outputs = [cell.outputs for cell in expected]
    for cell in expected:
        cell.outputs = []  # papermill looks for errors among them
    failure = None
    try:
        raise_for_execution_errors(executed, output)
    except PapermillExecutionError as error:
        failure = error
    for cell, shown in zip(expected, outputs, strict=True):
        cell.outputs = shown
    if failure is not None:
        write_ipynb(executed, output)
        raise failure


def _line(error: Any) -> str:
    """Return the location of an error in its cell; other languages get no line number."""
    text = _COLOURS.sub("", "\n".join(error.traceback))  # a chained error starts in a library
    if match := _ARROW.search(text, max(text.find("Cell In["), 0)):
        return _at_line(int(match[1]), match[2])
    lines = (error.source or "").strip().split("\n")
    if match := _NO_PYTHON.search(error.evalue):
        return _at_line(int(match[1]), lines[int(match[1]) - 1])
    return f" ({_shortened(lines[0], 80)})"


def _at_line(number: int, source: str) -> str:
    return f", line {number} ({_shortened(source.strip(), 80)})"


def _shortened(code: str, length: int) -> str:
    """Cut code between words, because a part of a secret might not be recognized."""
    return code if len(code) <= length else re.sub(r"""[^\s"'(]*$""", "", code[:length]) + "..."


def _language(notebook: Path, kernel: str | None) -> str | None:
    """Return the language of a notebook that does not name it, by its kernel; else None."""
    from jupyter_client.kernelspec import KernelSpecManager

    facts = read_notebook(notebook)["metadata"]
    spec = facts.get("kernelspec", {})
    name = kernel or spec.get("name")
    language = facts.get("language_info", {}).get("name") or spec.get("language")
    if name is None or (language and not kernel):
        return None
    return str(KernelSpecManager().get_kernel_spec(name).language)


class _Cells:
    """Reports the running cell, numbered as it was before papermill injected cells."""

    def __init__(self, reports: ParentChannel) -> None:
        self.number = 0
        self.reports = reports
        self._cells: Sequence[Any] = ()

    def begin(self, notebook: Any) -> None:
        self._cells = notebook["cells"]

    def start(self, cell: Any, cell_index: int) -> None:
        self.number = cell_index + 1 - _count(self._cells[: cell_index + 1], _INJECTED)
        if cell["cell_type"] != "code" or _count([cell], _INJECTED):
            return
        line = _shortened(cell["source"].strip().partition("\n")[0].lstrip("#% "), 60)
        text = f"cell {self.number}: {line}"
        sys.stderr.write(f"--- {text}\n")
        total = len(self._cells) - _count(self._cells, _INJECTED)
        self.reports.progress(self.number - 1, total, text)


def _count(cells: Sequence[Any], tag: str) -> int:
    return sum(tag in cell.get("metadata", {}).get("tags", ()) for cell in cells)


def main() -> None:
    gc.set_threshold(50_000)  # imports make little garbage, and the data is in the kernel
    serve(execute)


if __name__ == "__main__":
    main()
