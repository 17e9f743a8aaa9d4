"""A job's papermill client: starts and interrupts the kernel, and limits and masks its outputs."""

from __future__ import annotations

import asyncio
import json
import sys
import tempfile
import threading
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import psutil  # type: ignore[import-untyped]  # it has no types
from jupyter_client.kernelspec import KernelSpecManager
from jupyter_client.manager import AsyncKernelManager
from jupyter_client.provisioning.local_provisioner import LocalProvisioner
from nbclient.exceptions import DeadKernelError
from papermill.clientwrap import PapermillNotebookClient
from papermill.engines import Engine
from papermill.log import logger
from traitlets.config import Config

from vgd_kernel.features.jobs.running import forked_kernel, kernel_imports
from vgd_kernel.features.jobs.running.child import ParentChannel
from vgd_kernel.features.jobs.running.folder import USED
from vgd_kernel.features.jobs.running.kernel_exit import (
    EXIT_GUARD,
    KernelEndedError,
    has_exited_cleanly,
)
from vgd_kernel.features.jobs.running.masking import masked, masked_output
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.results import RESULT_TYPE
from vgd_kernel.services.confinement.meter import Meter
from vgd_kernel.services.interrupts import STOP_GRACE_S
from vgd_kernel.system.host import HAS_UNIX_SOCKETS, whole_environment
from vgd_kernel.system.patches import iri_grammar_source
from vgd_kernel.toolkit.security.confinement import Policy, SandboxError
from vgd_kernel.toolkit.security.redaction import conceal

if TYPE_CHECKING:
    from vgd_kernel.features.jobs.running.pandas_recording import PandasRecording

_LAUNCHER = "vgd_kernel.features.jobs.kernel_launcher"

_FINISH_FLOWS = """
import sys
if module := sys.modules.get("vgd_kernel.notebook.job_flows"):
    module.finish_flows()
"""

_SEND_DATASETS = """
import sys
from IPython import get_ipython

def send(lines, shell=get_ipython()):
    kernel = shell.kernel
    kernel.session.send(kernel.iopub_socket, "vgd_datasets", {"lines": lines}, shell.parent_header)

sys.vgd_datasets = send
"""
"""Runs in a sandboxed kernel, which cannot write the run's record of datasets."""

_WATCH_FILES = """
import os, sys
files, expanduser = set(), os.path.expanduser
sys.vgd_files = files

def note(path):
    if isinstance(path, (str, os.PathLike)) and len(files) < 100_000:
        try:
            files.add(os.path.abspath(os.fsdecode(path)))
        except OSError:  # the working directory is gone
            pass

def caller():
    frame = sys._getframe(1)
    while frame := frame.f_back:
        name = str(frame.f_globals.get("__name__")).removeprefix("_frozen_")
        if name.partition(".")[0] not in ("pathlib", "glob"):
            return name
    return ""

def hear(event, arguments):
    if event == "open":
        if not arguments[2] & os.O_APPEND and not os.path.isdir(arguments[0]):
            note(arguments[0])
    elif event == "shutil.rmtree":
        note(arguments[0])
    elif event == "os.rename":
        note(arguments[1])
    elif event == "sqlite3.connect":
        note(os.fsdecode(arguments[0]).removeprefix("file:").partition("?")[0])
    elif event in ("os.scandir", "os.listdir"):
        if not caller().startswith(("importlib", "vgd_kernel.notebook", "vgd_kernel.engine")):
            note(arguments[0] or ".")

def expand(path):
    expanded = expanduser(path)
    if path != "~" and caller().startswith(("pandas", "pyarrow", "polars")):
        note(expanded)
    return expanded

sys.addaudithook(hear)
os.path.expanduser = expand
"""
"""Notes the files and folders that a step uses, except logs and searches for code.

Arrow and Polars open files without an audit event; they and pandas pass paths to ``expanduser``.
"""

_USED_FILES = "__import__('IPython').display.JSON(list(__import__('sys').vgd_files))"

_MAX_TEMP_PATH = 70
"""Bytes; a Unix socket's whole path has at most 103 on macOS."""

MERGED_CHARACTERS = 64_000
"""Consecutive prints are merged into outputs of this size; each output costs a dict."""


def _takes_unix_sockets(kernel: str) -> bool:
    """Return whether a kernel is a local ipykernel, and its sockets' paths would be short enough.

    A TCP port can be taken before the kernel binds it, and ipykernel then hangs if it is IOPub's.
    """
    spec = KernelSpecManager().get_kernel_spec(kernel)
    return (
        HAS_UNIX_SOCKETS
        and len(tempfile.gettempdirb()) < _MAX_TEMP_PATH
        and "kernel_provisioner" not in spec.metadata
        and not {"ipykernel_launcher", "vgd_kernel"}.isdisjoint(spec.argv)
        and Path(spec.argv[0]).name.startswith("python")
    )


@contextmanager
def kernel_options(kernel: str, rules: Mapping[str, Any] | None) -> Iterator[dict[str, Any]]:
    """Yield the options of the client that start its kernel, in a sandbox if there are rules."""
    if rules is None and not _takes_unix_sockets(kernel):
        # others on this machine could read what goes over its ports
        yield {"config": Config(KernelManager={"transport_encryption": "auto"})}
        return
    with tempfile.TemporaryDirectory(prefix="vgd-kernel-", ignore_cleanup_errors=True) as scratch:
        sockets = {"transport": "ipc", "ip": f"{scratch}/socket"}
        config = Config(KernelManager=sockets | {"connection_file": f"{scratch}/kernel.json"})
        if rules is None:
            manager = {"kernel_manager_class": forked_kernel.ForkingKernelManager}
            yield {"config": config, **(manager if forked_kernel.has_spare() else {})}
            return
        file = Path(scratch, "rules.json")
        file.write_text(json.dumps(rules), encoding="utf-8", newline="\n")

        class Sandboxed(AsyncKernelManager):
            def format_kernel_cmd(self, extra_arguments: list[str] | None = None) -> list[str]:
                command = super().format_kernel_cmd(extra_arguments)
                if self.kernel_spec is not None and self.kernel_spec.language == "python":
                    # at its end it would log a traceback, because it cannot look for children
                    command.append("--Application.log_level=CRITICAL")
                return [sys.executable, "-P", "-m", _LAUNCHER, str(file), *command]

        yield {"config": config, "kernel_manager_class": Sandboxed}


class JobEngine(Engine):  # type: ignore[misc]  # papermill has no types
    @classmethod
    def execute_managed_notebook(cls, nb_man: Any, kernel_name: str, **options: Any) -> Any:
        """Execute the notebook; the options are those of the client."""
        client = JobClient(nb_man, kernel_name=kernel_name, log=logger, timeout=None, **options)
        client.reports.on_stop = client.interrupt
        return client.execute()


class JobClient(PapermillNotebookClient):  # type: ignore[misc]  # papermill has no types
    """Executes the cells, and masks secrets in their outputs."""

    def __init__(
        self, nb_man: Any, *, reports: ParentChannel, task: Mapping[str, Any], **options: Any
    ) -> None:
        """See `notebook_process.execute` for the arguments."""
        super().__init__(nb_man, **options)
        self.reports, self._task = reports, task
        self._secrets = set(task["secrets"])
        self._budget = OutputBudget()
        self._cell: Any = {}
        self._is_in_cell = False
        self._cell_began = threading.Event()
        self._pandas: PandasRecording | None = None
        self._cell_number = 0

    def interrupt(self) -> bool:
        """Interrupt the running cell, from another thread; False when no cell is running."""
        # a kernel ignores an interrupt until it has begun the cell
        if not self._is_in_cell or not self._cell_began.wait(STOP_GRACE_S):
            return False
        asyncio.run(self.km.interrupt_kernel())
        return True

    def papermill_execute_cells(self) -> None:
        """Run the cells. In IPython, limit printing before them and finish their flows after them.

        Raises:
            TargetError: A flow that the notebook started has failed.
            KernelEndedError: The kernel's process ended.
        """
        try:
            kernel = self.wait_for_reply(self.kc.kernel_info())["content"]
            with self._limits():
                self._execute_cells(kernel)
        except DeadKernelError:
            process = getattr(self.km.provisioner, "process", None)  # a remote kernel has none
            raise KernelEndedError(process and process.poll(), self._cell) from None

    def _limits(self) -> AbstractContextManager[None]:
        if "sandbox" not in self._task:
            return nullcontext()
        return limited(self.km.provisioner.pid, Policy(**self._task["sandbox"]["limits"]))

    def _execute_cells(self, kernel: Mapping[str, Any]) -> None:
        if is_ipython := kernel.get("implementation") in ("ipython", "vgd"):
            self._execute_hidden(KERNEL_GUARD, limit=MAX_PRINTED, has_secrets=bool(self._secrets))
            self._execute_hidden(EXIT_GUARD + (_WATCH_FILES if self._task.get("is_step") else ""))
            self._execute_hidden(iri_grammar_source())  # plotly imports it to show a figure
            if "sandbox" in self._task:
                self._execute_hidden(_SEND_DATASETS)
        if self._task.get("record_pandas"):
            self._record_pandas()
        stamp = self._observe_imports() if is_ipython and self._task.get("is_in_series") else ""
        super().papermill_execute_cells()
        has_stopped = self.nb.metadata.papermill.get("exception")
        has_failed = bool(has_stopped) and not has_exited_cleanly(self._cell)
        error = ""
        if is_ipython and not has_failed:
            reply = self._execute_hidden(_FINISH_FLOWS)
            if reply["status"] == "error":
                error = masked(reply["evalue"] or reply["ename"], self._secrets)
        if self._pandas is not None:
            self._pandas.finish(self._cell_number, has_failed=has_failed or bool(error))
        if error:
            raise TargetError(error)
        if is_ipython and self._task.get("is_step"):
            self._execute_hidden("")  # waits until requests are accepted again after an error
            request = self.kc.execute("", silent=True, user_expressions={"files": _USED_FILES})
            answer = self.wait_for_reply(request)["content"]["user_expressions"]["files"]
            if files := answer.get("data", {}).get("application/json"):
                Path(self._task["folder"], USED).write_bytes(json.dumps(files).encode())
        if stamp and not has_stopped:  # the cells that did not run might change anything
            self._report_imports(stamp)

    def _observe_imports(self) -> str:
        """Begin to observe a kernel that a warm parent could provide; return the package stamp."""
        if type(self.km.provisioner) not in (
            LocalProvisioner,
            forked_kernel.ForkingProvisioner,
        ) or not forked_kernel.module_arguments(self.km.format_kernel_cmd()):
            return ""
        self._execute_hidden(kernel_imports.OBSERVER, **kernel_imports.OBSERVER_NAMES)
        return kernel_imports.package_stamp(sys.path)

    def _report_imports(self, stamp: str) -> None:
        imports = None
        with suppress(TargetError):  # the notebook has broken the observer
            if report := self._evaluate(kernel_imports.OBSERVED):
                imports = kernel_imports.imports_of(report, whole_environment(), stamp)
        self.reports.imports(asdict(imports) if imports else None)

    def _record_pandas(self) -> None:
        from vgd_kernel.features.jobs.running.pandas_recording import PandasRecording

        self._pandas = PandasRecording(Path(self._task["folder"]), self._evaluate, self._secrets)
        self._pandas.start()

    def _evaluate(self, expression: str) -> Any:
        """Return the JSON that an expression displays in the kernel, or raise its error."""
        reply: dict[str, Any] = {"status": "aborted"}
        while reply["status"] == "aborted":  # for a moment after a cell has raised
            request = self.kc.execute("", silent=True, user_expressions={"value": expression})
            reply = self.wait_for_reply(request)["content"]
        answer = reply.get("user_expressions", {}).get("value")
        if answer is None:
            raise TargetError("the kernel is not an IPython kernel")
        if answer["status"] == "error":
            raise TargetError(f"{answer['ename']}: {answer['evalue']}")
        return answer["data"].get("application/json")

    def _execute_hidden(self, source: str, **names: object) -> Any:
        code = f"exec({source!r}, {names!r})"
        while True:
            request = self.kc.execute(code, silent=True, stop_on_error=False)
            reply = self.wait_for_reply(request)["content"]
            if reply["status"] != "aborted":  # for a moment after a cell has raised
                return reply

    def execute_cell(self, cell: Any, cell_index: int) -> Any:
        """Run a cell; when the run was stopped meanwhile, save the notebook and exit."""
        self._cell = cell
        self._cell_number += "injected-parameters" not in cell.metadata.get("tags", ())
        self._budget.next_cell()
        self._cell_began.clear()
        self._is_in_cell = True
        try:
            if not self.reports.is_stopping:
                super().execute_cell(cell, cell_index)
                if "injected-parameters" in cell.metadata.get("tags", ()) and self._secrets:
                    self.wait_for_reply(self.kc.execute(self._task["secret_source"], silent=True))
        finally:
            if self.reports.is_stopping:
                self.nb_man.cell_exception(cell, cell_index=cell_index)
                self.nb_man.cell_complete(cell, cell_index=cell_index)
                self.reports.exit()
            self._is_in_cell = False
        if self._pandas is not None and cell.cell_type == "code":
            self._pandas.after_cell(self._cell_number)
        return cell

    def process_message(self, msg: dict[str, Any], cell: Any, cell_index: int) -> Any:
        """Add an output to the cell, as far as the limits allow."""
        kind = msg["msg_type"]
        if kind == "display_data" and RESULT_TYPE in msg["content"]["data"]:
            self._task["unmasked"].append(msg["content"])  # later steps need the real values
        if kind == "vgd_secret":
            self._secrets.add(msg["content"]["value"])
            conceal(msg["content"]["value"])
            return None
        if kind == "vgd_datasets":
            _record_datasets(msg["content"]["lines"])
            return None
        if kind == "execute_input":
            self._cell_began.set()
        elif kind == "clear_output" and not self._is_captured(msg):
            self._budget.clear_cell()
        content, notice = self._budget.admit(kind, masked_output(msg["content"], self._secrets))
        output = None
        if content is not None:
            output = super().process_message({**msg, "content": content}, cell, cell_index)
            if kind == "stream":
                _merge_last(cell.outputs)
        if notice:
            stream = {"msg_type": "stream", "content": {"name": "stdout", "text": notice}}
            header = {**msg["header"], "msg_type": "stream"}
            super().process_message({**msg, **stream, "header": header}, cell, cell_index)
        return output

    def _is_captured(self, msg: dict[str, Any]) -> bool:
        """Return whether a message is for an Output widget instead of the cell."""
        return bool(self.output_hook_stack[msg["parent_header"].get("msg_id")])


def _record_datasets(lines: str) -> None:
    from vgd_kernel.services.run_record import DATASETS_VARIABLE  # only sandboxes need these
    from vgd_kernel.settings import whole_environment
    from vgd_kernel.toolkit.runtime.dataset_recording import DatasetLog

    DatasetLog.listed_in(whole_environment()[DATASETS_VARIABLE]).add_from_sandbox(lines)


def _merge_last(outputs: list[Any]) -> None:
    match outputs[-2:]:
        case [{"name": name, "text": text}, last] if last.get("name") == name:
            if len(text) < MERGED_CHARACTERS:
                outputs.pop()
                outputs[-1]["text"] = text + last["text"]


MAX_PRINTED = 5_000_000
"""Characters that one cell may print to stdout and stderr."""

MAX_OUTPUT = 100_000_000
"""Characters of all outputs of a notebook: text, tables, charts. GitHub's limit for a file."""

_OVERHEAD = 1000
"""The memory cost of a display besides its data, so that many empty ones count too."""

KERNEL_GUARD = """
import os, sys
from IPython import get_ipython

shell, printed = get_ipython(), 0

def limited(write):
    def write_limited(text):
        global printed
        if not isinstance(text, str):
            return write(text)
        if printed <= limit:
            room = limit + 1 - printed
            printed += len(text)
            write(text[:room])
        return len(text)
    return write_limited

def reset(*_):
    global printed
    printed = 0

def clear_output(*args, clear=shell.display_pub.clear_output, **kwargs):
    clear(*args, **kwargs)
    reset()

def stop_echo(streams=(sys.stdout, sys.stderr)):
    for stream in streams:  # the output of subprocesses would also reach the log unmasked
        if (echo := getattr(stream, "_original_stdstream_copy", None)) is not None:
            os.dup2(nowhere, echo)

def mask(value):
    stop_echo()
    kernel = shell.kernel
    kernel.session.send(kernel.iopub_socket, "vgd_secret", {"value": value}, shell.parent_header)

sys.vgd_mask, nowhere = mask, os.open(os.devnull, os.O_WRONLY)
if has_secrets:
    stop_echo()
sys.stdout.write, sys.stderr.write = limited(sys.stdout.write), limited(sys.stderr.write)
shell.display_pub.clear_output = clear_output
shell.events.register("pre_run_cell", reset)
"""
"""Runs in an IPython kernel before the first cell, with ``limit`` set. A loop prints faster than a
client reads, so text beyond the limit must be dropped there, or it piles up in the sockets. One
character more gets through, by which `OutputBudget` knows that something is missing.
``vgd.secret`` calls ``sys.vgd_mask`` to tell the client what to mask."""


class OutputBudget:
    """Decides which output messages of a kernel are kept."""

    def __init__(self) -> None:
        self._earlier = self._cell = self._printed = self._results = 0

    def next_cell(self) -> None:
        """Start to count for another cell."""
        self._earlier += self._cell
        self.clear_cell()

    def clear_cell(self) -> None:
        self._cell = self._printed = 0

    def admit(self, kind: str, content: Mapping[str, Any]) -> tuple[Mapping[str, Any] | None, str]:
        """Return the content to keep (None: nothing), and the notice to show after it, if any."""
        if kind == "stream":
            return self._admit_text(content)
        if kind not in ("display_data", "execute_result"):
            return content, ""
        size = _size(content["data"]) + _OVERHEAD
        if RESULT_TYPE in content["data"] and self._results <= MAX_OUTPUT:
            self._results += size  # results are not lost because other output was too large
            return content, ""
        return self._charge(content, size)

    def _admit_text(self, content: Mapping[str, Any]) -> tuple[Mapping[str, Any] | None, str]:
        room = MAX_PRINTED - self._printed
        if room < 0:
            return None, ""
        self._printed += len(content["text"])
        text = content["text"][:room]
        admitted, notice = self._charge({**content, "text": text}, len(text))
        if admitted is not None and self._printed > MAX_PRINTED:
            notice = _notice(f"a cell may print {MAX_PRINTED / 1e6:g} MB")
        return admitted, notice

    def _charge(
        self, content: Mapping[str, Any], size: int
    ) -> tuple[Mapping[str, Any] | None, str]:
        if self._earlier + self._cell > MAX_OUTPUT and self._cell:
            return None, ""  # this cell has its notice
        self._cell += size
        if self._earlier + self._cell <= MAX_OUTPUT:
            return content, ""
        return None, _notice(f"a notebook may have {MAX_OUTPUT / 1e6:g} MB of output")


def _notice(limit: str) -> str:
    return f"\n[vgd: output truncated: {limit}. Write large results to a file.]\n"


def _size(value: Any) -> int:
    if isinstance(value, str):
        return len(value)
    if isinstance(value, dict):
        return sum(len(key) + _size(item) for key, item in value.items())
    return sum(map(_size, value)) if isinstance(value, list) else 8


# Applies a sandbox's time and memory limits to the kernel of a notebook.

POLL_S = 0.05


@contextmanager
def limited(pid: int, policy: Policy) -> Iterator[None]:
    """Kill a started kernel if it exceeds a limit during the block.

    Raises:
        SandboxError: It was killed.
    """
    process, done, errors = psutil.Process(pid), threading.Event(), list[SandboxError]()
    data_bytes = process.memory_info().data + (policy.memory_mib << 20)
    if not 0 <= process.rlimit(psutil.RLIMIT_DATA)[1] < data_bytes:
        process.rlimit(psutil.RLIMIT_DATA, (data_bytes, data_bytes))

    def watch(meter: Meter) -> None:
        while not errors and not done.wait(POLL_S):
            if error := meter.check_limits(1, is_loading=False, has_sent=False):
                errors.append(error)
                with suppress(psutil.NoSuchProcess):
                    process.kill()

    threading.Thread(target=watch, args=[Meter(process, policy)], daemon=True).start()
    try:
        yield
    finally:
        done.set()
        if errors:
            raise errors[0]
