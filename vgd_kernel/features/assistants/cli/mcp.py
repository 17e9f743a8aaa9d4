"""``vgd mcp``: the platform as an MCP server for assistants."""

import argparse
import contextlib
import textwrap
from importlib.util import find_spec
from pathlib import Path

from vgd_kernel.cli.remote import server, space
from vgd_kernel.model.errors import FlowError, PlatformError

NAME = "mcp"
HELP = "run an MCP server on stdio that lets an AI assistant build, run, schedule and deploy flows"
PERMISSION = {
    "list, read, check": "flows:read",
    "save": "flows:change",
    "list jobs, read runs and the map": "jobs:read",
    "run, retry, backfill, pause, resume": "jobs:run",
    "build, preview, schedule, notify, first run of a flow": "jobs:change",
    "deploy": "deployments:change",
    "start, stop, send": "deployments:run",
    "status, logs": "deployments:read",
}

REGISTERING = """\
The assistant starts this command. It connects to the server for --folder, or
uses VGD_SERVER_URL and VGD_SERVER_TOKEN, with that token's permissions.
If the client has a different PATH, use the full path to vgd (`which vgd`).

Scheduling a file again updates its job; name each job to give a file several.
Tables in answers have 5 rows by default. A preview writes no files and reads
no URLs; for such a table, wire it to a named debug node and run the flow.

Claude Code
  claude mcp add vgd -- vgd mcp --folder /path/to/flows

VS Code, in .vscode/mcp.json
  {"servers": {"vgd": {"type": "stdio", "command": "vgd",
    "args": ["mcp", "--folder", "${workspaceFolder}"]}}}

Claude Desktop, in claude_desktop_config.json; Cursor, in .cursor/mcp.json
  {"mcpServers": {"vgd": {"command": "vgd", "args": ["mcp"],
    "env": {"VGD_SERVER_URL": "http://…", "VGD_SERVER_TOKEN": "…"}}}}

JupyterLab with Jupyter AI, in .jupyter/mcp_settings.json
  {"mcp_servers": [{"name": "vgd", "command": "vgd", "args": ["mcp"]}]}
"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.epilog, parser.formatter_class = REGISTERING, argparse.RawDescriptionHelpFormatter
    parser.description = textwrap.fill(parser.description or "", 78)
    parser.add_argument(
        "--folder", type=Path, default=Path(), metavar="DIR",
        help="folder whose server to use (default: current directory)",
    )  # fmt: skip
    parser.add_argument(
        "--space", default="", metavar="NAME", help="JupyterHub space: @shared or @GROUP"
    )
    parser.add_argument(
        "--read-only",
        action="store_true",
        help="expose only tools that do not change or run anything",
    )


def run(arguments: argparse.Namespace) -> int:
    """Serve until the assistant closes standard input."""
    if find_spec("mcp") is None:
        raise PlatformError('mcp is not installed. Run pip install "visualgriddev[agents]".')
    if not arguments.folder.is_dir():
        raise FlowError(
            f"{arguments.folder} is not a folder. Specify the folder that contains your flows."
        )
    from vgd_kernel.features.assistants.tools import PlatformServer

    connect = (lambda: space(arguments.space)) if arguments.space else server
    with contextlib.chdir(arguments.folder):
        PlatformServer(connect, is_read_only=arguments.read_only).run()
    return 0
