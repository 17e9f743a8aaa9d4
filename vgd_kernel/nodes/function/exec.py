"""The exec node: runs a system command."""

import asyncio
import contextlib
import re
import shlex
import signal
from collections.abc import AsyncIterator, Callable, Mapping
from pathlib import Path
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone,
    text_field,
)
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import Flag, NumberText, PathText, Text, number
from vgd_kernel.model.form import hint
from vgd_kernel.system.host import HAS_POSIX_SHELL
from vgd_kernel.system.process import PIPE, Process, signal_name, signal_program, start
from vgd_kernel.toolkit.js.text import readable
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, folder_of
from vgd_kernel.toolkit.values.typed_inputs import compile_input
from vgd_kernel.toolkit.values.well_formed import well_formed

_ARGUMENT = re.compile(r'(?:[^\s"]+|"[^"]*")+')

MAX_BYTES = 10_000_000
"""Maximum output before the command is killed; Node-RED's default."""

CHUNK_BYTES = 64 * 1024
"""Read size for a running command's output."""

GRACE_S = 1.0
"""Time that a command gets to exit when the node stops, before it is killed."""

_BASH = "/bin/bash"


class Exec(Node):
    """Runs a command and sends its output.

    **Input**: each message starts the command. You can append a message property and a fixed string
    as arguments. Several commands can run at the same time. `msg.kill` (a signal name; any other
    value means `SIGTERM`) stops the process whose ID is `msg.pid`, or the only running process.

    **Outputs**: 1: standard output; 2: standard error; 3: an object with the `code` and, if a
    signal ended the command, the `signal`. Output that is not UTF-8 is sent as a buffer.

    - *When the command is complete* (exec mode) runs the command in a shell and sends its output at
      the end, with the result also in `msg.rc`.
    - *While the command runs* (spawn mode) runs a program without a shell and streams its output.
      The exit code is sent last.

    **As one argument** passes the property unchanged, whatever spaces, quotes or `;` it contains.
    End the command with `--` if the program could take it for an option. Without that setting, as
    in a flow from Node-RED, the property is part of the command line, so **its sender can run any
    command** with the permissions of this process.

    The command is killed when the timeout expires.
    """

    spec = NodeSpec(
        type="exec",
        category="function",
        color="#E9967A",
        icon="exec",
        reaches="processes",
        shares="nothing",
        outputs=3,
        output_labels=("stdout", "stderr", "return code"),
        tags=("command", "shell", "process", "spawn", "bash", "execute command", "external tool"),
        form={
            "command": hint(),
            "addpay": hint(
                "Append msg.", "Property to append to the command. Leave empty to append nothing."
            ),
            "quote": hint(),
            "append": hint("Extra input"),
            "useSpawn": hint(
                "Output",
                "",
                labels={"false": "When the command is complete", "true": "While the command runs"},
            ),
            "timer": hint("Timeout (seconds)", "Optional."),
            "winHide": hint(section="Legacy options"),
            "oldrc": hint("Return code as a number", section="Legacy options"),
        },
        labels=(Label("{command}"),),
    )
    absent: ClassVar[Mapping[str, Any]] = {"quote": False}

    command: Text = text_field("", title="Command")
    addpay: PathText = text_field("", title="Append property", description="Optional.")
    quote: Flag = Field(
        default=True,
        title="As one argument",
        description="If off, the property is appended as text, which a shell interprets.",
        json_schema_extra={"default": False},  # the form shows this for an entry without the field
    )
    append: Text = text_field("", title="Append text")
    useSpawn: Literal["false", "true"] = Field(  # noqa: N815 - Node-RED's name
        default="false",
        title="Output",
        description="false: when the command is complete; true: while it runs.",
    )
    timer: NumberText = text_field(
        "", title="Timeout", description="In seconds. Leave empty for no timeout."
    )
    winHide: Flag = Field(default=False, title="Hide the console (Windows)")  # noqa: N815 - Node-RED's name
    oldrc: Flag = Field(default=False, title="Legacy return code")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Rewrite the booleans of older entries; without ``addpay`` the payload is appended."""
        entry = dict(raw)
        addpay = entry.get("addpay", True)
        entry["addpay"] = "payload" if addpay is True else addpay or ""
        entry["useSpawn"] = "true" if entry.get("useSpawn") == "true" else "false"
        entry["oldrc"] = entry.get("oldrc") in (True, "true")
        return entry

    def start(self, ctx: Context) -> Receive:
        get = None
        if self.addpay:
            get = compile_input(self.addpay, "msg", ctx)
        commands = Commands(ctx, timeout_s=number(self.timer), plain_code=self.oldrc)
        command, append = self.command.strip(), self.append.strip()
        ctx.on_close(ctx.status)

        async def receive(msg: Message) -> None:
            if "kill" in msg:
                commands.kill(msg)
                return
            value = get(msg) if get is not None else UNDEFINED
            texts = [] if value is UNDEFINED else [to_text(value)]
            extra = [append] if append else []
            if self.useSpawn == "false":
                texts = [_shell_argument(text) for text in texts] if self.quote else texts
                await commands.run_shell(msg, " ".join([command, *texts, *extra]))
            elif self.quote:
                await commands.run_program(msg, [*_split(command), *texts, *_split(append)])
            else:
                await commands.run_program(msg, _split(" ".join([command, *texts, *extra])))

        return receive


class Commands:
    """Runs an exec node's commands concurrently, in exec mode or spawn mode."""

    def __init__(self, ctx: Context, *, timeout_s: float, plain_code: bool) -> None:
        """A ``timeout_s`` of 0 means no timeout. ``plain_code`` sends the legacy return code."""
        self._ctx = ctx
        self._timeout_s = timeout_s
        self._plain_code = plain_code
        self._processes = Processes()
        self._folder = folder_of(ctx.service)

    def _directory(self) -> Path | None:
        """Return where a command runs: in the flow's folder, if the run has one."""
        return None if self._folder is NO_FOLDER else self._folder.directory

    def kill(self, msg: Message) -> None:
        """Send a signal to the process that a message names, or to the only one."""
        if self._processes.kill(msg["kill"], msg.get("pid")):
            self._ctx.status("red", "dot", "killed")

    async def run_shell(self, msg: Message, line: str) -> None:
        """Run a line in a shell and send its outputs when it has ended."""
        if not line:
            code = "ERR_INVALID_ARG_VALUE"
            text = "The argument 'file' cannot be empty. Received ''"
            raise ThrownError(text, kind=f"TypeError [{code}]", code=code)
        process = await start_shell(line, self._directory())
        self._ctx.status("blue", "dot", f"pid:{process.pid}")
        too_much: TooMuchOutputError | None = None
        output, errors = b"", b""
        async with self._processes.track(process) as end:
            timer = self._ctx.after(self._timeout_s, end) if self._timeout_s > 0 else None
            try:
                output, errors = await gather(process)
                await process.wait()
            except TooMuchOutputError as error:
                too_much = error
            finally:
                if timer is not None:
                    timer.cancel()
        self._ctx.status()
        msg.pop("payload", None)
        stderr_msg = clone(msg) | {"payload": text_or_bytes(errors)} if errors else None
        result = self._result(process, line, errors, too_much)
        msg["payload"] = text_or_bytes(output)
        ended = None
        if result is None:
            self._ctx.status()  # Node-RED clears it twice
        else:
            ended = clone(msg) | {"payload": result}
            msg["rc"] = result
            if stderr_msg is not None:
                stderr_msg["rc"] = result
        self._ctx.emit([msg, stderr_msg, ended])

    def _result(
        self, process: Process, line: str, errors: bytes, too_much: TooMuchOutputError | None
    ) -> dict[str, Any] | None:
        """Return a shell's exit status for the third output, or None to send nothing."""
        name = signal_name(process.returncode)
        if too_much is not None:
            code = "ERR_CHILD_PROCESS_STDIO_MAXBUFFER"
            self._ctx.status("red", "dot", f"error:{code}")
            return {"code": code, "message": str(too_much)}
        if process.returncode == 0:
            return None if self._plain_code else {"code": 0}
        text = f"Command failed: {line}\n{errors.decode('latin-1')}"
        if name is not None:
            self._ctx.status("red", "dot", "killed")
            return {"code": None, "message": text, "signal": name}
        self._ctx.status("red", "dot", f"error:{process.returncode}")
        return {"code": process.returncode, "message": text}

    async def run_program(self, msg: Message, arguments: list[str]) -> None:
        """Run a program without a shell and send what it writes while it runs."""
        if not arguments:
            raise ThrownError("Cannot read properties of null (reading 'map')", kind="TypeError")
        try:
            process = await start_program(arguments, self._directory())
        except OSError as error:
            self._ctx.status("blue", "dot", "pid:undefined")
            self._send_exit(msg, -(error.errno or 0), None)
            return
        self._ctx.status("blue", "dot", f"pid:{process.pid}")
        assert process.stdout is not None, "it was asked for"
        assert process.stderr is not None, "it was asked for"
        async with self._processes.track(process) as end:
            timer = self._ctx.after(self._timeout_s, end) if self._timeout_s > 0 else None
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(self._pass_on(msg, process.stdout, 0))
                    group.create_task(self._pass_on(msg, process.stderr, 1))
                await process.wait()
            finally:
                if timer is not None:
                    timer.cancel()
        name = signal_name(process.returncode)
        self._send_exit(msg, None if name else process.returncode, name)

    async def _pass_on(self, msg: Message, stream: asyncio.StreamReader, port: int) -> None:
        async for data in chunks(stream):
            self._ctx.outputs[port](clone(msg) | {"payload": text_or_bytes(data)})
            await self._ctx.room()  # backpressure: a full pipe blocks the command

    def _send_exit(self, msg: Message, code: int | None, name: str | None) -> None:
        if code is None:
            self._ctx.status("red", "dot", "killed")
        elif code < 0:
            self._ctx.status("red", "dot", f"rc:{code}")
        else:
            if code == 0:
                self._ctx.status()
            self._ctx.status("yellow", "dot", f"rc:{code}")
        status = {"code": code, **({"signal": name} if name else {})}
        msg["payload"] = code if self._plain_code else status
        self._ctx.outputs[2](clone(msg))


def _shell_argument(text: str) -> str:
    """Return the word that this system's shell passes to a program as ``text``."""
    if HAS_POSIX_SHELL:
        return shlex.quote(text)
    if not set(text).isdisjoint('"%\r\n'):  # cmd.exe interprets these even between quotes
        raise ExpressionError(
            "The shell of Windows cannot pass quotes, percent signs or line breaks in an argument. "
            'Set Output to "While the command runs", which uses no shell.'
        )
    backslashes = text[len(text.rstrip("\\")) :]  # they would escape the closing quote
    return f'"{text}{backslashes}"'


def _split(line: str) -> list[str]:
    return [_unquoted(match[0]) for match in _ARGUMENT.finditer(line)]


def _unquoted(argument: str) -> str:
    quoted = len(argument) > 1 and argument[0] == '"' and argument[-1] == '"'
    return argument[1:-1] if quoted else argument


def _unignore_sigint() -> None:
    """Replace SIG_IGN for SIGINT with a no-op handler, so that commands do not inherit it.

    Shells start background jobs with SIGINT ignored. This works only in the main thread.
    """
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        with contextlib.suppress(ValueError):
            signal.signal(signal.SIGINT, lambda *_: None)


async def start_shell(line: str, directory: Path | None = None) -> Process:
    """Start a line in a shell: bash where there is one."""
    has_bash = await asyncio.to_thread(Path(_BASH).exists)
    shell = _BASH if has_bash else None
    return await _start(well_formed(line), cwd=directory, shell=True, executable=shell)  # noqa: S604 - the node's purpose


async def start_program(arguments: list[str], directory: Path | None = None) -> Process:
    """Start a program without a shell.

    Raises:
        OSError: There is no such program, or it must not be started.
    """
    return await _start(well_formed([*arguments]), cwd=directory)


async def _start(command: str | list[str], **options: Any) -> Process:
    _unignore_sigint()
    return await start(
        command, stdin=PIPE, stdout=PIPE, stderr=PIPE, start_new_session=False, **options
    )


class TooMuchOutputError(ExpressionError):
    """A command wrote more than `MAX_BYTES`; the argument names the output."""


async def gather(process: Process) -> tuple[bytes, bytes]:
    """Return all that a process writes to its two outputs, once both are closed.

    Raises:
        TooMuchOutputError: It writes too much.
    """
    gathered = {"stdout": bytearray(), "stderr": bytearray()}

    async def read(name: str, stream: asyncio.StreamReader) -> None:
        async for data in chunks(stream):
            gathered[name] += data
            if len(gathered[name]) > MAX_BYTES:
                raise TooMuchOutputError(f"{name} maxBuffer length exceeded")

    assert process.stdout is not None, "it was asked for"
    assert process.stderr is not None, "it was asked for"
    try:
        async with asyncio.TaskGroup() as group:
            group.create_task(read("stdout", process.stdout))
            group.create_task(read("stderr", process.stderr))
    except ExceptionGroup as errors:
        raise errors.exceptions[0] from None
    return bytes(gathered["stdout"]), bytes(gathered["stderr"])


async def chunks(stream: asyncio.StreamReader) -> AsyncIterator[bytes]:
    while data := await stream.read(CHUNK_BYTES):
        yield data


def text_or_bytes(data: bytes) -> str | bytes:
    """Return the data as a string if it is valid UTF-8."""
    text = readable(data)
    return data if text is None else text


class Processes:
    def __init__(self) -> None:
        self._running: dict[int, Process] = {}

    @contextlib.asynccontextmanager
    async def track(self, process: Process) -> AsyncIterator[Callable[[], None]]:
        """Track a process for the duration of the block, and yield a function that terminates it.

        If the block exits early, on a stop or an error, the process is stopped.
        """
        self._running[process.pid] = process
        try:
            yield lambda: signal_program(process.popen)
        finally:
            del self._running[process.pid]
            await process.stop(GRACE_S)

    def kill(self, name: Any, pid: Any) -> bool:
        """Send a signal to a process. Return False if there is no such process.

        Args:
            name: The signal name. Any other value means ``SIGTERM``.
            pid: The process ID, or None for the only running process.

        Raises:
            ExpressionError: There is no such signal.
        """
        signame = name.upper() if isinstance(name, str) and name.upper()[:3] == "SIG" else "SIGTERM"
        if pid is None:
            process = next(iter(self._running.values())) if len(self._running) == 1 else None
        else:
            process = self._running.get(pid)
        if process is None:
            return False
        try:
            signal_program(process.popen, signame)
        except KeyError:
            raise ExpressionError(f"Unknown signal: {signame}") from None
        return True
