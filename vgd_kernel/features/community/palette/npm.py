"""Runs npm with the user's configuration: registry, proxy, certificates and login.

A run can be canceled from another thread, and `explain` turns npm's log into an error message.
"""

import contextlib
import json
import re
import subprocess
import tempfile
import threading
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.features.community.palette.requests import InstallCancelledError, PackageError
from vgd_kernel.services.nodejs.executable import find_nodejs
from vgd_kernel.system.process import PIPE, kill_group, spawn

LOG_LINES = 12
"""The number of npm error lines that are quoted in an error message."""

_OPTIONS = {
    "npm_config_audit": "false",
    "npm_config_color": "false",
    "npm_config_fund": "false",
    "npm_config_global": "false",
    "npm_config_update_notifier": "false",
}

UNREACHABLE = (
    "cannot be reached. Check the network and the output of `npm config get registry` and `npm "
    "config get https-proxy`."
)
_NETWORK = ("ECONNREFUSED", "ECONNRESET", "ENOTFOUND", "EAI_AGAIN", "ETIMEDOUT", "ENETUNREACH")
_REFUSED = "the registry denied access. Check the credentials in your .npmrc."
_ADVICE = {
    "E404": (
        "the package or one of its dependencies was not found in the registry. Check the spelling."
    ),
    "ETARGET": (
        "the requested version of the package or of a dependency was not found in the registry."
    ),
    "E401": _REFUSED,
    "E403": _REFUSED,
    "ENOSPC": "the disk is full. Free some space and try again.",
    "EACCES": "a folder is not writable. Check the permissions of the folder and of npm's cache.",
    "EBADPLATFORM": "it does not support this operating system or processor.",
    "EALLOWGIT": (
        "it depends on a package from a git repository, and fetching that runs scripts. If you "
        "trust it, install it with scripts enabled (vgd palette add --scripts)."
    ),
}


class Cancellation:
    """Lets another thread kill the processes of one installation."""

    def __init__(self) -> None:
        self.is_cancelled = False
        self._process: subprocess.Popen[str] | None = None

    def cancel(self) -> None:
        """Kill the running process, and any that would follow."""
        self.is_cancelled = True
        if (process := self._process) is not None:
            kill_group(process)  # with the compilers that it has started

    def check(self) -> None:
        """Raise `InstallCancelledError` once it is cancelled."""
        if self.is_cancelled:
            raise InstallCancelledError("The installation was canceled.")

    @contextlib.contextmanager
    def covering(self, process: subprocess.Popen[str]) -> Iterator[None]:
        """Kill a process if the work is canceled or the block raises."""
        self._process = process
        try:
            self.check()
            yield
        except BaseException:
            kill_group(process)
            raise
        finally:
            self._process = None
        self.check()


@dataclass(frozen=True, slots=True)
class Npm:
    """An npm installation.

    Attributes:
        cli: npm's ``npm-cli.js``.
    """

    node: Path
    cli: Path
    environment: Mapping[str, str]

    def run(
        self,
        arguments: Sequence[str],
        folder: Path,
        *,
        limit_s: float,
        script: Path | None = None,
        on_line: Callable[[str], None] | None = None,
        cancellation: Cancellation | None = None,
    ) -> str:
        """Run npm and return its output.

        Args:
            arguments: The arguments for npm, or for the script.
            script: A script to run instead of npm.
            cancellation: Lets another thread kill it.

        Raises:
            PackageError: It failed. The message completes a sentence about a package.
        """
        log: deque[str] = deque(maxlen=400)
        with (
            tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output,
            self._start([str(script or self.cli), *arguments], folder, output) as process,
            (cancellation or Cancellation()).covering(process),
        ):
            timer = threading.Timer(limit_s, kill_group, [process])
            timer.daemon = True
            timer.start()
            try:
                for line in process.stderr or ():
                    log.append(line.rstrip())
                    if on_line is not None:
                        on_line(line)
                code, is_late = process.wait(), timer.finished.is_set()
            finally:
                timer.cancel()
            output.seek(0)
            printed = output.read()
        if code < 0 or (code and is_late):
            raise PackageError(f"npm was terminated or timed out after {limit_s:g} s. Try again.")
        if code:
            error = PackageError(explain(list(log)))
            error.is_unreachable = _parse_log(log)[0] in _NETWORK
            raise error
        return printed

    def ask(self, arguments: Sequence[str], *, script: Path | None = None) -> Any:
        """Run an npm query and return its JSON output; see `run`."""
        options = [] if script else ["--json", "--fetch-retries=0", "--fetch-timeout=15000"]
        with tempfile.TemporaryDirectory() as folder:  # no project's .npmrc counts, as in installs
            (Path(folder) / "package.json").write_text("{}", "utf-8", newline="\n")
            printed = self.run([*arguments, *options], Path(folder), limit_s=25, script=script)
        try:
            return json.loads(printed or "null")
        except ValueError:
            raise PackageError(f"npm returned {printed[:80]!r}; expected JSON.") from None

    def _start(self, arguments: Sequence[str], folder: Path, output: Any) -> subprocess.Popen[str]:
        try:
            return spawn(  # no shell; names are checked by parse_spec
                [str(self.node), *arguments],
                cwd=folder,
                env={**self.environment, **_OPTIONS},
                stdout=output,
                stderr=PIPE,
                encoding="utf-8",
                errors="replace",
            )
        except OSError as error:
            raise PackageError(f"Could not start {self.node}: {error.strerror}.") from None


def find_npm(node: str, variables: Mapping[str, str]) -> Npm:
    """Return the npm of the Node.js that runs community nodes; see `find_nodejs`."""
    nodejs = find_nodejs(node)
    program, cli = nodejs.npm()
    return Npm(Path(program), Path(cli), nodejs.environment(variables))


def _parse_log(log: Sequence[str]) -> tuple[str, list[str]]:
    """Return npm's error code and its lines about the error."""
    lines = [line.removeprefix("npm error").strip() for line in log if line.startswith("npm error")]
    lines = [line for line in lines or log if line and "A complete log" not in line]
    code = next((line.removeprefix("code ") for line in lines if line.startswith("code ")), "")
    return code, lines


def explain(log: Sequence[str]) -> str:
    """Return why npm failed and what to do, from its log.

    >>> explain(["npm error code ETARGET"])
    'the requested version of the package or of a dependency was not found in the registry.'
    """
    code, lines = _parse_log(log)
    if code in _ADVICE:
        return _ADVICE[code]
    if code in _NETWORK:  # some packages fetch what they need from other hosts
        host = re.search(r"request to \w+://(?:[^/@]*@)?([^/\s]+)", "\n".join(lines))
        return f"{host[1] if host else 'the registry'} {UNREACHABLE}"
    if "CERT" in code:
        return f"the registry's certificate is not trusted ({code}). Set cafile in your .npmrc."
    if any(line.startswith("gyp ERR!") for line in lines):
        causes = [line for line in lines if "rror:" in line or "not found" in line][:3]
        return (
            "it failed to compile. Install a C++ compiler, make and Python, then try again.\n"
            + "\n".join(causes)
        ).rstrip()
    return "npm failed:\n" + "\n".join(lines[:LOG_LINES])
