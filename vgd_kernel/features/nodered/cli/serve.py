"""``vgd serve``: the long-running server for Node-RED flows, jobs and deployments.

With a flows file, it is a drop-in replacement for Node-RED that starts as quickly and is as small.
Without one, a second process runs the folder's jobs and deployments and serves the REST API.
"""

from __future__ import annotations

import argparse
import asyncio
import importlib.util
import logging
import os
import platform
import sys
from contextlib import nullcontext
from importlib.metadata import version
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.cli.shutdown import ensure_exit
from vgd_kernel.features.nodered.settings import ServeSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.host import CAN_REPLACE_PROCESS
from vgd_kernel.system.signals import on_stop_request

if TYPE_CHECKING:
    from vgd_kernel.features.nodered.admin import ServedRuntime
    from vgd_kernel.services.headless import PrestartedServer
    from vgd_kernel.settings import Settings
from vgd_kernel.cli.terminal import visible
from vgd_kernel.system.tasks import cancel_and_wait

NAME = "serve"
HELP = (
    "run a folder's flows, jobs and deployments as a server, or run a single flows file like "
    "Node-RED"
)
PERMISSION = ""
EPILOG = """\
Without a file, it runs the folder's flows.json, jobs and deployments, and serves their REST API on
the next port (1881). JupyterLab, notebooks, `vgd job`, `vgd deploy` and `vgd ps` in that folder
connect to it automatically, and jobs keep running after JupyterLab exits. Deployment webhooks are
served on the main port, alongside the admin API. With --hub, it runs as a JupyterHub service and
does the same for every user.

With a file, it behaves like Node-RED. The folder has the layout of Node-RED's user directory:
flows.json, flows_cred.json (encrypted credentials) and .config.runtime.json. Missing files are
created. settings.js applies, unless an option, a variable or vgd.toml overrides it. Settings that
cannot apply are listed, and any of those that protect routes prevent the server from starting.
Node-RED tools work unchanged: npx node-red-admin target http://127.0.0.1:1880
Remote access (--host 0.0.0.0) requires a token (VGD_ADMIN_TOKEN), users in vgd.toml or adminAuth.
Ctrl-C or SIGTERM stops the flows and exits.

  vgd serve                                     run everything in this folder
  vgd serve --join TOKEN@HOST:PORT              join other servers; see `vgd servers -h`
  vgd serve flows.json --port 1880              run one file, with its folder as user directory
  curl -X POST http://127.0.0.1:1880/inject/ID  press the button of an inject node
  curl -X POST -H "Node-RED-Deployment-Type: reload" http://127.0.0.1:1880/flows
                                                reload the file after editing it elsewhere
"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    parser.epilog = EPILOG
    parser.add_argument("file", nargs="?", metavar="FLOWS.json", help="run only this flows file")
    parser.add_argument(
        "--hub",
        action="store_true",
        help="run as a JupyterHub service (the hub starts this command)",
    )
    parser.add_argument(
        "--join", default="", metavar="TOKEN@HOST:PORT",
        help=(
"share state with other servers; run `vgd servers token` on one of them to get this "
"value"
),
    )  # fmt: skip
    parser.add_argument(
        "--folder",
        metavar="DIR",
        help="folder that contains the flows (default: current directory)",
    )
    parser.add_argument("--host", help="address to listen on (default: 127.0.0.1)")
    parser.add_argument("--port", type=int, help="port to listen on (default: 1880)")
    parser.add_argument(
        "--admin-root", metavar="PATH", help="root path of the admin API (default: /)"
    )
    parser.add_argument("--node-root", metavar="PATH", help="root path of HTTP nodes (default: /)")
    parser.add_argument(
        "--no-admin", action="store_true", help="disable the admin API and serve only HTTP nodes"
    )
    parser.add_argument(
        "--insecure",
        action="store_true",
        help=(
            "allow anyone to use the admin API without a token, even on an externally reachable "
            "address"
        ),
    )
    parser.add_argument(
        "--state", metavar="PATH",
        help=(
"file or folder in which to persist node state, in-memory context data and buffered "
"messages (Node-RED does not persist them)"
),
    )  # fmt: skip
    parser.add_argument(
        "--processes", metavar="auto|N",
        help="distribute tabs that share no memory across N processes; auto uses one per core",
    )  # fmt: skip
    parser.add_argument(
        "--strict",
        action="store_true",
        help="do not start if a node type is unknown or has errors",
    )
    parser.add_argument(
        "--ignore-settings-js",
        action="store_true",
        help="do not apply settings.js, not even its passwords, middleware or TLS",
    )


def run(arguments: argparse.Namespace) -> int:
    if arguments.hub:
        if not CAN_REPLACE_PROCESS:
            raise PlatformError("JupyterHub does not support Windows, so run it on Linux.")
        os.execv(sys.executable, (sys.executable, "-P", "-m", "vgd_server.hub"))  # noqa: S606 - no shell is meant
    from vgd_kernel.services.redacted_output import print_no_secrets
    from vgd_kernel.services.server_discovery import announced

    print_no_secrets()
    waiting = _spawn_early(arguments)
    try:
        with announced(Path(arguments.folder or "").resolve()) if waiting else nullcontext():
            asyncio.run(_serve(arguments, waiting))
    finally:
        for process in waiting:
            process.dismiss()
    return 0


def _spawn_early(arguments: argparse.Namespace) -> list[PrestartedServer]:
    """Spawn the process for jobs and deployments early, so that its imports overlap ours."""
    folder = Path(arguments.folder or "")
    if arguments.file or not folder.is_dir() or importlib.util.find_spec("jupyter_server") is None:
        return []
    from vgd_kernel.services.headless import spawn

    return [spawn(str(folder.resolve()))]


async def _serve(arguments: argparse.Namespace, waiting: list[PrestartedServer]) -> None:
    from vgd_kernel.engine.lifecycle.gc_control import collector

    collector.freeze()  # starting creates many objects and little garbage
    from vgd_kernel.features.nodered.admin.diagnostics import runtime_samples
    from vgd_kernel.features.nodered.flows_file import open_runtime
    from vgd_kernel.features.nodered.runtime import RuntimeFiles
    from vgd_kernel.features.nodered.runtime.projects import find_project
    from vgd_kernel.features.nodered.settings_js import apply_settings_js, read_settings_js
    from vgd_kernel.model.registry import installed
    from vgd_kernel.services.javascript.v8 import address_space_problem
    from vgd_kernel.services.telemetry.metrics_port import metrics_port
    from vgd_kernel.settings import drop_secret_variables, read_settings, whole_environment

    file = Path(arguments.file) if arguments.file else None
    folder = Path(arguments.folder) if arguments.folder else _user_folder(file)
    settings, environment = read_settings(folder), whole_environment()
    drop_secret_variables()
    overrides = {
        "network": {
            "http_host": arguments.host,
            "http_port": arguments.port,
            "http_node_root": arguments.node_root,
        },
        "serve": {
            "admin_root": arguments.admin_root,
            "admin": False if arguments.no_admin else None,
            "insecure": True if arguments.insecure else None,
            "state": arguments.state,
            "processes": arguments.processes,
        },
    }
    settings = settings.with_values(overrides)
    _log_to_terminal(as_json=arguments.json or settings.telemetry.log_format == "json")
    if arguments.join:
        await _join(arguments.join, settings, folder.resolve(), has_file=file is not None)
    ended = asyncio.Event()
    on_stop_request(ended.set)
    logger = logging.getLogger(__name__)
    # Node-RED stores credentials there, regardless of the flows file's location.
    node_red = Path.home() / ".node-red" if arguments.folder is None else None
    logger.info("VisualGridDev %s, Python %s", version("visualgriddev"), platform.python_version())
    js = read_settings_js(
        folder.resolve(), settings, environment, ignore=arguments.ignore_settings_js
    )
    own_host, settings = settings.network.http_host, apply_settings_js(js, settings)
    flows = file or js.flow_file()
    projects = js.get("editorTheme.projects.path")
    project = find_project(
        folder.resolve(),
        file and file.resolve(),
        is_enabled=js.get("editorTheme.projects.enabled") is True,
        root=js.locate(str(projects)) if projects else None,
        name=str(js.get("flowFile") or ""),
    )
    files = RuntimeFiles(
        folder.resolve(), flows and flows.resolve(), node_red=node_red, project=project
    )
    logger.info("Flows file: %s", files.flows)
    if why := address_space_problem():
        logger.warning("%s", why)
    serve = settings[ServeSettings]
    if settings.rights.users and serve.admin and not serve.is_guarded:
        logger.warning(
            "[[rights.users]] protects only the REST API. Anyone on this machine can deploy flows "
            "through Node-RED's admin API without a login. Set VGD_ADMIN_TOKEN, or pass "
            "--no-admin."
        )
    sys.path.append(str(files.folder))  # flows may import modules from the folder
    served = await open_runtime(settings, files, installed(), strict=arguments.strict, js=js)
    collector.begin(lambda: served.runtime.queued)
    beside = None
    if file is None:
        # uiHost does not open the REST API to the network
        settings = settings.with_values({"network": {"http_host": own_host}})
        beside = asyncio.get_running_loop().create_task(
            _supervise_platform(settings, environment, served, folder.resolve(), waiting)
        )
    try:
        async with metrics_port(
            settings.telemetry, lambda: runtime_samples(files.flows.name, served.runtime)
        ):
            await ended.wait()
    finally:
        await cancel_and_wait(beside)
        collector.end()
        await served.close()
        ensure_exit(arguments)


def _user_folder(file: Path | None) -> Path:
    """Return a file's folder, or the user directory of its project if that is not one itself."""
    from vgd_kernel.features.community.user_folder import user_folder_of

    if file is None:
        return Path()
    own = ("vgd.toml", "settings.js", ".config.runtime.json")
    above = user_folder_of(file.resolve())
    stays = above == file.resolve() or any((file.parent / name).exists() for name in own)
    return file.parent if stays else above


async def _join(invitation: str, settings: Settings, folder: Path, *, has_file: bool) -> None:
    """Join the folder's server to a server group, unless it is already a member."""
    from vgd_kernel.features.servers.membership import require_extra
    from vgd_kernel.model.errors import FlowError
    from vgd_kernel.settings import identity_folder, security_folder, state_folder

    if has_file:
        raise FlowError(
            "--join cannot be used with a flows file: servers share deployments and jobs, but a "
            "flows file runs standalone. Omit the file and deploy it with `vgd deploy`."
        )
    require_extra()
    from vgd_kernel.features.servers.enrollment import join

    membership = await join(
        invitation,
        state_folder(settings, folder),
        settings.store,
        settings.cluster.listen,
        trusted=[identity_folder(settings), security_folder(settings) / "authority"],
    )
    logging.getLogger(__name__).info(
        "Running as server %s at %s", membership.name, membership.address
    )


async def _supervise_platform(
    settings: Settings,
    environment: dict[str, str],
    served: ServedRuntime,
    folder: Path,
    waiting: list[PrestartedServer],
) -> None:
    """Supervise the process for jobs and deployments, if Jupyter Server is installed."""
    if importlib.util.find_spec("jupyter_server") is None:
        from vgd_kernel.toolkit.python.libraries import install_command

        logging.getLogger(__name__).info(
            "Jupyter Server is not installed, so flows can run but jobs and deployments cannot. "
            "To add them, run %s.",
            install_command("full"),
        )
        return
    from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer, keep_running

    port, token = settings.network.http_port, settings[ServeSettings].admin_token
    order = HeadlessConfig(
        str(folder),
        state="",
        host=settings.network.http_host,
        port=port and port + 1,
        tells=True,
        **({} if token is None else {"token": token.get_secret_value()}),
    )
    async with served.as_front(folder):
        await keep_running(
            lambda: HeadlessServer(order, environment, waiting=waiting.pop() if waiting else None)
        )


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
