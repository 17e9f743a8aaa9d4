"""``vgd mcp``: the platform as an MCP server for assistants."""

from __future__ import annotations

import argparse
import contextlib
import textwrap
from importlib.util import find_spec
from pathlib import Path

from vgd_kernel.cli.remote import server, space
from vgd_kernel.model.errors import FlowError, PlatformError

NAME = "mcp"
HELP = "let an assistant list, read, check, run and deploy flows: an MCP server on stdio"
PERMISSION = {
    "list, read, check": "flows:read",
    "save": "flows:change",
    "run": "jobs:run",
    "first run of a flow": "jobs:change",
    "deploy": "deployments:change",
    "start, stop, send": "deployments:run",
    "status, logs": "deployments:read",
}

REGISTERING = """\
The assistant starts this command. It works with the server of --folder, or
with VGD_SERVER_URL and VGD_SERVER_TOKEN, and has the rights of that token.
Write the whole path of vgd (`which vgd`) where the client has another PATH.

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
    """Declare the arguments."""
    parser.epilog, parser.formatter_class = REGISTERING, argparse.RawDescriptionHelpFormatter
    parser.description = textwrap.fill(parser.description or "", 78)
    parser.add_argument(
        "--folder", type=Path, default=Path(), metavar="DIR",
        help="folder whose server is meant (default: the present one)",
    )  # fmt: skip
    parser.add_argument(
        "--space", default="", metavar="NAME", help="a space of the JupyterHub: @shared, @GROUP"
    )
    parser.add_argument(
        "--read-only", action="store_true", help="offer nothing that changes or runs anything"
    )


def run(arguments: argparse.Namespace) -> int:
    """Serve until the assistant closes standard input."""
    if find_spec("mcp") is None:
        raise PlatformError(
            'this Python has no mcp; expected it. pip install "visualgriddev[agents]" brings it.'
        )
    if not arguments.folder.is_dir():
        raise FlowError(f"{arguments.folder} is no folder; expected that of your flows.")
    from vgd_kernel.features.assistants.tools import PlatformServer

    connect = (lambda: space(arguments.space)) if arguments.space else server
    with contextlib.chdir(arguments.folder):
        PlatformServer(connect, is_read_only=arguments.read_only).run()
    return 0


__all__ = ("HELP", "NAME", "PERMISSION", "REGISTERING", "add_arguments", "run")
