"""``vgd serve``: the long-running server for a folder's jobs and deployments.

A second process runs them and serves the REST API; this one supervises it. Features add the rest:
``cli.serve_flows`` runs a flows file in this process, and ``cli.serve_join`` joins other servers.
"""

from __future__ import annotations

import argparse
import asyncio
import importlib.util
import logging
import os
import platform
import sys
from contextlib import AbstractAsyncContextManager, nullcontext
from dataclasses import dataclass, replace
from importlib.metadata import version
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING

from vgd_kernel.cli.shutdown import ensure_exit
from vgd_kernel.cli.terminal import visible
from vgd_kernel.feature import features, part_names, parts
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.host import CAN_REPLACE_PROCESS
from vgd_kernel.system.signals import on_stop_request
from vgd_kernel.system.tasks import cancel_and_wait
from vgd_kernel.toolkit.python.garbage import without_collector

if TYPE_CHECKING:
    from vgd_kernel.services.headless import PrestartedServer
    from vgd_kernel.settings import Settings

NAME = "serve"
HELP = (
    "run a folder's flows, jobs and deployments as a server, or run a single flows file like "
    "Node-RED"
)
PERMISSION = ""

logger = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.set_defaults(file=None, hub=False, join="")
    if "hub" in features():
        parser.add_argument(
            "--hub",
            action="store_true",
            help="run as a JupyterHub service (the hub starts this command)",
        )
    if part_names("cli.serve_join"):
        parser.add_argument(
            "--join",
            metavar="TOKEN@HOST:PORT",
            help=(
                "share state with other servers; run `vgd servers token` on one of them to get "
                "this value"
            ),
        )
    parser.add_argument(
        "--folder",
        metavar="DIR",
        help="folder that contains the flows (default: current directory)",
    )
    parser.add_argument("--host", help="address to listen on (default: 127.0.0.1)")
    parser.add_argument("--port", type=int, help="port to listen on (default: 1880)")
    if flows_part := _flows_part():
        flows_part.add_arguments(parser)


def _flows_part() -> ModuleType | None:
    """Return the part that runs a flows file, if a feature has one."""
    return next(parts("cli.serve_flows"), None)


def run(arguments: argparse.Namespace) -> int:
    if arguments.hub:
        if not CAN_REPLACE_PROCESS:
            raise PlatformError("JupyterHub does not support Windows, so run it on Linux.")
        os.execv(sys.executable, (sys.executable, "-P", "-m", "vgd_server.hub"))  # noqa: S606 - no shell is meant
    from vgd_kernel.services.redacted_output import print_no_secrets
    from vgd_kernel.services.server_discovery import announced

    print_no_secrets()
    folder = Path(arguments.folder or "").resolve()
    if arguments.file or not folder.is_dir() or not _has_jupyter_server():
        asyncio.run(_serve(arguments, []))
        return 0
    with announced(folder):
        waiting = [_prestart(arguments, folder)]
        try:
            asyncio.run(_serve(arguments, waiting))
        finally:
            for process in waiting:
                process.dismiss()
    return 0


def _prestart(arguments: argparse.Namespace, folder: Path) -> PrestartedServer:
    """Start the process for jobs and deployments early, so that its imports overlap ours.

    Both processes need the engine and the settings. A fork loads them once, which saves a fifth of
    the CPU time of starting, and their memory.
    """
    from vgd_kernel.services.headless import fork, spawn
    from vgd_kernel.system.forking import is_fork_safe

    environment = _child_environment(arguments)
    if environment is not None or not arguments.own_process or not is_fork_safe():
        return spawn(str(folder), environment)
    with without_collector():
        import vgd_kernel.app  # noqa: F401 - for both processes
        from vgd_kernel.settings import Settings

        Settings()  # builds the validators
        return fork(str(folder))


def _has_jupyter_server() -> bool:
    return importlib.util.find_spec("jupyter_server") is not None


def _child_environment(arguments: argparse.Namespace) -> dict[str, str] | None:
    """Return the variables of the process for jobs and deployments; None if it inherits ours."""
    if _flows_part():
        return None
    from vgd_kernel.settings import whole_environment

    # No flows file holds the main port, so the deployments' gateway listens there itself.
    environment = whole_environment()
    if arguments.host is not None:
        environment["VGD_HTTP_HOST"] = arguments.host
    if arguments.port is not None:
        environment["VGD_HTTP_PORT"] = str(arguments.port)
    return environment


@dataclass(frozen=True, slots=True)
class ServedFolder:
    """The folder that the command serves.

    Attributes:
        path: The resolved folder.
        settings: Its settings, with the command's options applied.
        environment: The command's variables, including the secret ones.
        stop: Is set when the user or the system asks the command to exit.
        prestarted: The process for jobs and deployments, until it is used.
    """

    path: Path
    settings: Settings
    environment: dict[str, str]
    stop: asyncio.Event
    prestarted: list[PrestartedServer]

    async def run_platform(
        self, main_port: int, token: str | None, front: AbstractAsyncContextManager[None]
    ) -> None:
        """Supervise the process for jobs and deployments until canceled.

        Args:
            main_port: The REST API listens on the next port, or on any port if this is 0.
            token: The token of the REST API; None generates one.
            front: A context in which the main port forwards webhooks to that process.
        """
        if not _has_jupyter_server():
            from vgd_kernel.toolkit.python.libraries import install_command

            logger.info(
                "Jupyter Server is not installed, so flows can run but jobs and deployments "
                "cannot. To add them, run %s.",
                install_command("full"),
            )
            return
        from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer, keep_running

        config = HeadlessConfig(
            str(self.path),
            state="",
            host=self.settings.network.http_host,
            port=main_port + 1 if main_port else 0,
            tells=True,
            job_wait_s=self.settings.cluster.job_wait_s,
        )
        if token is not None:
            config = replace(config, token=token)

        def start() -> HeadlessServer:
            process = self.prestarted.pop() if self.prestarted else None
            return HeadlessServer(config, self.environment, waiting=process)

        async with front:
            await keep_running(start)


async def _serve(arguments: argparse.Namespace, waiting: list[PrestartedServer]) -> None:
    from vgd_kernel.engine.lifecycle.gc_control import collector

    collector.freeze()  # starting creates many objects and little garbage
    from vgd_kernel.settings import drop_secret_variables, read_settings, whole_environment

    flows_part = _flows_part()
    path = flows_part.user_folder(arguments) if flows_part else Path(arguments.folder or "")
    settings = read_settings(path)
    environment = _child_environment(arguments) or whole_environment()
    drop_secret_variables()
    address = {"http_host": arguments.host, "http_port": arguments.port}
    settings = settings.with_values({"network": address})
    if flows_part:
        settings = flows_part.with_options(settings, arguments)
    _log_to_terminal(as_json=arguments.json or settings.telemetry.log_format == "json")
    folder = ServedFolder(path.resolve(), settings, environment, asyncio.Event(), waiting)
    if arguments.join:
        for part in parts("cli.serve_join"):
            await part.join(arguments.join, settings, folder.path, has_file=bool(arguments.file))
    on_stop_request(folder.stop.set)
    logger.info("VisualGridDev %s, Python %s", version("visualgriddev"), platform.python_version())
    if flows_part:
        await flows_part.serve(arguments, folder)
    else:
        await _serve_platform_only(arguments, folder)


async def _serve_platform_only(arguments: argparse.Namespace, folder: ServedFolder) -> None:
    from vgd_kernel.engine.lifecycle.gc_control import collector

    if not folder.path.is_dir():
        raise PlatformError(f"The folder {folder.path} does not exist. Create it first.")
    collector.begin(lambda: 0)
    port = folder.settings.network.http_port
    supervisor = asyncio.create_task(folder.run_platform(port, None, nullcontext()))
    try:
        await folder.stop.wait()
    finally:
        await cancel_and_wait(supervisor)
        collector.end()
        ensure_exit(arguments)


_LEVELS = {"WARNING": "warn", "CRITICAL": "error"}


class _Lines(logging.Formatter):
    """Lines as Node-RED prints them: ``23 Nov 09:25:34 - [info] text``."""

    def format(self, record: logging.LogRecord) -> str:
        level = _LEVELS.get(record.levelname, record.levelname.lower())
        moment = self.formatTime(record, "%d %b %H:%M:%S")
        text = visible(record.getMessage(), lines=True)
        if record.exc_info:
            text = f"{text}\n{self.formatException(record.exc_info)}"
        return f"{moment} - [{level}] {text}"


def _log_to_terminal(*, as_json: bool) -> None:
    from vgd_kernel.services.telemetry.logs import JsonLines

    handler = logging.StreamHandler(sys.stdout)
    handler.setFormatter(JsonLines() if as_json else _Lines())
    logging.basicConfig(level=logging.INFO, handlers=[handler])
