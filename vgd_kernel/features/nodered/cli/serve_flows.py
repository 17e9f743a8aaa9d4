"""Adds a flows file and Node-RED's admin API to ``vgd serve`` (`vgd_kernel.cli.serve`)."""

from __future__ import annotations

import argparse
import asyncio
import logging
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.cli.shutdown import ensure_exit
from vgd_kernel.system.tasks import cancel_and_wait

if TYPE_CHECKING:
    from vgd_kernel.cli.serve import ServedFolder
    from vgd_kernel.settings import Settings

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

logger = logging.getLogger(__name__)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.formatter_class = argparse.RawDescriptionHelpFormatter
    parser.epilog = EPILOG
    parser.add_argument("file", nargs="?", metavar="FLOWS.json", help="run only this flows file")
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
        "--state",
        metavar="PATH",
        help=(
            "file or folder in which to persist node state, in-memory context data and buffered "
            "messages (Node-RED does not persist them)"
        ),
    )
    parser.add_argument(
        "--processes",
        metavar="auto|N",
        help="distribute tabs that share no memory across N processes; auto uses one per core",
    )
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


def user_folder(arguments: argparse.Namespace) -> Path:
    """Return a file's folder, or the user directory of its project if that is not one itself."""
    from vgd_kernel.features.community.user_folder import user_folder_of

    if arguments.folder or not arguments.file:
        return Path(arguments.folder or "")
    file = Path(arguments.file)
    own = ("vgd.toml", "settings.js", ".config.runtime.json")
    above = user_folder_of(file.resolve())
    stays = above == file.resolve() or any((file.parent / name).exists() for name in own)
    return file.parent if stays else above


def with_options(settings: Settings, arguments: argparse.Namespace) -> Settings:
    """Return the settings with the options of `add_arguments` applied."""
    overrides = {
        "network": {"http_node_root": arguments.node_root},
        "serve": {
            "admin_root": arguments.admin_root,
            "admin": False if arguments.no_admin else None,
            "insecure": True if arguments.insecure else None,
            "state": arguments.state,
            "processes": arguments.processes,
        },
    }
    return settings.with_values(overrides)


async def serve(arguments: argparse.Namespace, folder: ServedFolder) -> None:
    """Run the flows file until the command stops; without FILE, also the folder's platform."""
    from vgd_kernel.engine.lifecycle.gc_control import collector
    from vgd_kernel.features.nodered.admin.diagnostics import runtime_samples
    from vgd_kernel.features.nodered.flows_file import open_runtime
    from vgd_kernel.features.nodered.runtime import RuntimeFiles
    from vgd_kernel.features.nodered.runtime.projects import find_project
    from vgd_kernel.features.nodered.settings import ServeSettings
    from vgd_kernel.features.nodered.settings_js import apply_settings_js, read_settings_js
    from vgd_kernel.model.registry import installed
    from vgd_kernel.services.javascript.v8 import address_space_problem
    from vgd_kernel.services.telemetry.metrics_port import metrics_port
    from vgd_kernel.settings import state_folder

    file = Path(arguments.file) if arguments.file else None
    # Node-RED stores credentials there, regardless of the flows file's location.
    node_red = Path.home() / ".node-red" if arguments.folder is None else None
    js = read_settings_js(
        folder.path, folder.settings, folder.environment, ignore=arguments.ignore_settings_js
    )
    settings = apply_settings_js(js, folder.settings)
    flows = file or js.flow_file()
    projects = js.get("editorTheme.projects.path")
    project = find_project(
        folder.path,
        file and file.resolve(),
        is_enabled=js.get("editorTheme.projects.enabled") is True,
        root=js.locate(str(projects)) if projects else None,
        name=str(js.get("flowFile") or ""),
    )
    files = RuntimeFiles(folder.path, flows and flows.resolve(), node_red=node_red, project=project)
    logger.info("Flows file: %s", files.flows)
    if why := address_space_problem():
        logger.warning("%s", why)
    admin = settings[ServeSettings]
    sys.path.append(str(files.folder))  # flows may import modules from the folder
    state = state_folder(folder.settings, folder.path) if file is None else None
    served = await open_runtime(
        settings, files, installed(), strict=arguments.strict, js=js, server_state=state
    )
    collector.begin(lambda: served.runtime.queued)
    supervisor = None
    if file is None:
        # The REST API follows the port in settings.js, but uiHost does not open it to the network.
        token = None if admin.admin_token is None else admin.admin_token.get_secret_value()
        supervisor = asyncio.create_task(
            folder.run_platform(settings.network.http_port, token, served.front.open(folder.path))
        )
    try:
        async with metrics_port(
            settings.telemetry, lambda: runtime_samples(files.flows.name, served.runtime)
        ):
            await folder.stop.wait()
    finally:
        await cancel_and_wait(supervisor)
        collector.end()
        await served.close()
        ensure_exit(arguments)
