"""Starts, stops and restarts a hub's background process, and loads its configuration.

During a restart, the service stops its spaces but not their workers, which keep running the flows
until the new spaces adopt them. Users' servers and kernels also keep running.
"""

import contextlib
import json
import os
import shutil
import sys
import time
import traceback
from collections.abc import Callable, Iterator, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.features.hub.address import PARTS, bind_url, public_url
from vgd_kernel.features.hub.api import HubApi
from vgd_kernel.features.hub.folder import HAND_OVER, SERVICE, HubFolder
from vgd_kernel.features.hub.scaffold import is_free
from vgd_kernel.features.hub.settings import HubSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import write_private
from vgd_kernel.system.process import last_lines, spawn

LIMIT_S = 180.0
"""Time for a start or a stop; five seconds are usual."""

PROXY = "configurable-http-proxy"

LOG_LINES = 12
"""The number of log lines to show when the hub fails to start."""


def jupyter_command(module: str) -> list[str]:
    """Return a command that runs a module's ``main``, 2 s faster than its own script."""
    later = "from vgd_kernel.system.patches import defer_iri_grammar as d; d()"
    return [sys.executable, "-P", "-c", f"{later}; from {module} import main; main()"]


def search_path(environment: Mapping[str, str]) -> str:
    """Return a ``PATH`` that begins with the programs of this installation."""
    folders = [str(Path(sys.executable).parent), *environment.get("PATH", os.defpath).split(":")]
    return ":".join(dict.fromkeys(folders))


@dataclass(frozen=True, slots=True)
class RunningHub:
    """The parameters that a hub was started with; its settings may have changed since.

    Attributes:
        address: The public URL.
        service_port: The port of the ``vgd`` service.
        base_url: The URL prefix, with a slash at both ends.
    """

    pid: int
    address: str
    api_port: int
    service_port: int
    base_url: str = "/"


class HubProcess:
    def __init__(
        self, folder: HubFolder, settings: HubSettings, spaces: Path, environment: Mapping[str, str]
    ) -> None:
        self._folder = folder
        self._settings = settings
        self._hand_over = spaces / HAND_OVER
        self._environment = {**environment, "PATH": search_path(environment)}
        self._note = folder.run / "hub.json"

    def running(self) -> RunningHub | None:
        with contextlib.suppress(OSError, ValueError, TypeError, psutil.Error):
            hub = RunningHub(**json.loads(self._note.read_text("utf-8")))
            if str(self._folder.config) in psutil.Process(hub.pid).cmdline():  # a zombie has none
                return hub
        return None

    def require(self) -> RunningHub:
        """Return the running hub, or raise `PlatformError`."""
        if (hub := self.running()) is None:
            raise PlatformError(
                f"The hub in {self._folder.path} is not running. Run: vgd hub start"
            )
        return hub

    @contextlib.contextmanager
    def api(self) -> Iterator[HubApi]:
        """Yield an API client for the running hub; raises as `require` does."""
        hub, token = self.require(), self._folder.key("admin-token")
        with contextlib.closing(HubApi(hub.api_port, token, hub.base_url)) as api:
            yield api

    def start(self) -> RunningHub:
        """Start the hub if needed and wait for it; raise `PlatformError` with its log tail."""
        if (hub := self.running()) is not None:
            return hub
        section = read_configuration(self._folder)
        address = bind_url(section)
        self._end_leftovers()
        self._check_needs(address)
        self._hand_over.unlink(missing_ok=True)
        self._folder.run.mkdir(mode=0o700, exist_ok=True)
        command = [*jupyter_command("jupyterhub.app"), "-f", str(self._folder.config)]
        with self._folder.log.open("ab") as log:
            process = spawn(
                command, cwd=self._folder.path, env=self._environment, stdout=log, stderr=log
            )
        own = self._settings
        shown, path = (public_url(section) or address).rstrip("/"), urlsplit(address).path
        hub = RunningHub(process.pid, shown, own.hub_api_port, own.hub_service_port, path)
        write_private(self._note, json.dumps(asdict(hub)).encode())
        token = self._folder.key("admin-token")
        with contextlib.closing(HubApi(hub.api_port, token, path)) as api:
            is_over = wait_for(lambda: process.poll() is not None or _serves(api))
        if is_over and process.poll() is None:
            return hub
        process.terminate()
        end = last_lines(self._folder.log.read_bytes(), LOG_LINES)
        raise PlatformError(f"The hub did not start. End of {self._folder.log}:\n{end}")

    def stop(self) -> None:
        """Stop the hub, if it is running, with users' servers, spaces and workers."""
        if (hub := self.running()) is not None:
            self._hand_over.unlink(missing_ok=True)
            psutil.Process(hub.pid).terminate()
            self._await_end()
        self._end_leftovers()

    def hand_over(self) -> None:
        """Stop the hub, but leave workers and users' servers running for the next one."""
        if self.running() is not None:
            self._hand_over.touch()
            with self.api() as api:
                api.ask("POST", "shutdown", json={"servers": False, "proxy": True})
            self._await_end()

    def _await_end(self) -> None:
        if not wait_for(lambda: self.running() is None):
            raise PlatformError(
                f"The hub is still running after {LIMIT_S:g} s. See {self._folder.log} for what "
                "it is waiting for."
            )

    def _end_leftovers(self) -> None:
        """Stop the service and proxy of a killed hub, which still hold its ports."""
        for process in psutil.process_iter(["cmdline", "cwd"]):
            words = " ".join(process.info["cmdline"] or ())
            is_ours = words.endswith("-m vgd_server.hub") or f"{PROXY} --ip" in words
            if is_ours and process.info["cwd"] == str(self._folder.path):
                with contextlib.suppress(psutil.Error):
                    process.terminate()
                    process.wait(LIMIT_S / 6)

    def _check_needs(self, address: str) -> None:
        if shutil.which(PROXY, path=self._environment["PATH"]) is None:
            raise PlatformError(
                f"JupyterHub's proxy, {PROXY}, is not installed. With Node.js 26 or newer, run: "
                f"npm install --global --prefix {sys.prefix} {PROXY}"
            )
        own, public = self._settings, urlsplit(address)
        for name, host, port in (
            ("hub_address", public.hostname or "", public.port or 0),
            ("hub_api_port", "127.0.0.1", own.hub_api_port),
            ("hub_proxy_port", "127.0.0.1", own.hub_proxy_port),
            ("hub_service_port", "127.0.0.1", own.hub_service_port),
        ):
            if port and not is_free(host, port):  # a Unix socket has no port
                raise PlatformError(
                    f"The hub cannot listen on {host}:{port}. Free the port, or change {name} in "
                    "vgd.toml."
                )


def read_configuration(folder: HubFolder) -> Mapping[str, Any]:
    """Load the configuration as the hub will, and return its ``JupyterHub`` section.

    Raises:
        PlatformError: The hub would not start, or would listen on an unintended address.
    """
    from traitlets.config import PyFileConfigLoader

    try:
        config = PyFileConfigLoader(folder.config.name, str(folder.path)).load_config()
    except Exception as error:  # noqa: BLE001 - boundary: the file is any Python
        reason = "".join(traceback.format_exception_only(error)).strip()
        raise PlatformError(
            f"Cannot load {folder.config}: {reason}. Correct the configuration. Nothing was "
            "stopped."
        ) from None
    section: Mapping[str, Any] = config.JupyterHub
    if "bind_url" in section and (late := [name for name in PARTS if name in section]):
        raise PlatformError(
            f"{folder.config} sets c.JupyterHub.{late[0]} after configure_folder(), which would "
            "replace the hub's address. Move that line above the call. Nothing was stopped."
        )
    return section


def wait_for(claim: Callable[[], bool], limit_s: float = LIMIT_S) -> bool:
    """Poll until a condition holds; return False on timeout."""
    until_s = time.monotonic() + limit_s
    while not claim():
        if time.monotonic() > until_s:
            return False
        time.sleep(0.2)
    return True


def _serves(api: HubApi) -> bool:
    """Return whether the proxy routes to the service, the last step of a hub's startup."""
    try:
        return any(route.endswith(f"/services/{SERVICE}/") for route in api.ask("GET", "proxy"))
    except PlatformError:
        return False
