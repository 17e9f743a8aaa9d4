"""The MCP server behind ``vgd mcp``, which exposes the platform as tools for assistants.

Every tool calls the server's REST API with the user's token, and nothing runs in this process. The
server therefore enforces permissions and writes the audit log; hiding a tool only avoids a rejected
request.
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import json
from collections.abc import Callable
from importlib.metadata import version
from typing import Annotated, Any, TypeVar

from mcp.server import MCPServer
from mcp.server.mcpserver.exceptions import ToolError
from mcp.types import Tool, ToolAnnotations
from pydantic import Field

from vgd_kernel.features.assistants.flow_tools import TOOLS
from vgd_kernel.features.jobs.model import ENDED
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.rights import PERMISSIONS
from vgd_kernel.services.client import Client

MAX_CHARS = 400_000
"""The limit for one response: about 100,000 tokens, more than an assistant should get."""

INSTRUCTIONS = (
    "VisualGridDev runs flows: Node-RED flow JSON, an array of entries with id, type, z (the id "
    "of the\ntab), x, y, wires and the fields of their type. To build one, look up node types, "
    "check the flow,\nsave it, then run it once or deploy it to keep it running. Never put "
    "secrets in a flow. If the user has the flow open, use read_open_flow and edit_open_flow: "
    "the user then reviews your change on the canvas."
)

Entries = Annotated[list[dict[str, Any]], Field(description="Node-RED flow JSON.")]
FlowPath = Annotated[
    str, Field(description="Path relative to the server's folder, ending in .flow.json.")
]
Name = Annotated[str, Field(description="Name of the deployment.")]
Last = Annotated[int, Field(ge=1, le=1000, description="Number of most recent entries to return.")]
FunctionT = TypeVar("FunctionT", bound=Callable[..., Any])

_TOOLS: list[tuple[Callable[..., Any], str]] = list(TOOLS.items())


def _needs(permission: str) -> Callable[[FunctionT], FunctionT]:
    def register(function: FunctionT) -> FunctionT:
        _TOOLS.append((function, permission))
        return function

    return register


@_needs("flows:read")
def list_flows(client: Client) -> Any:
    """List the flow files of the server."""
    return client.flows()


@_needs("flows:read")
def read_flow(client: Client, path: FlowPath) -> Any:
    """Return a flow file, with the revision that saving it again needs."""
    return client.flow(path)


@_needs("flows:read")
def list_open_flows(client: Client) -> Any:
    """List the flows that the user has open in JupyterLab, in a tab or below a notebook cell."""
    return client.open_flows()


@_needs("flows:read")
def check_flow(client: Client, path: FlowPath = "", flow: Entries | None = None) -> Any:
    """Return what is wrong with a flow file or with flow JSON; nothing is started."""
    folder = path.strip("/").rpartition("/")[0] if flow is None else ""
    problems = client.check_flow(_entries(client, path, flow), folder=folder)
    return {"problems": [each["text"] for each in problems]}


@_needs("flows:change")
def save_flow(client: Client, path: FlowPath, flow: Entries, revision: str | None = None) -> Any:
    """Save a flow file. To replace one, give the revision that read_flow returned."""
    saved = client.save_flow(path, flow, revision)
    return {"path": saved["path"], "revision": saved["revision"]}


@_needs("jobs:run")
def run_flow(
    client: Client,
    path: FlowPath,
    parameters: dict[str, Any] | None = None,
    timeout_s: Annotated[float, Field(gt=0, le=3600)] = 50,
) -> Any:
    """Run a flow file once: its inject nodes fire, and it ends when nothing is left to do.

    The results are the last values of its named debug nodes. Parameters: payload (what the inject
    nodes send), run_for_s, and the environment values of its tabs. The run is that of a job of the
    flow, which is added if there is none, and is cancelled after the time-out.
    """
    job = next((job for job in client.jobs() if job["target"] == path), None)
    id = (job or client.create_job(path))["id"]
    run = client.wait_run(id, client.run_job(id, parameters)["id"], timeout_s=timeout_s)
    if run["state"] not in ENDED:
        run = client.cancel_run(id, run["id"]) | {"error": f"did not finish within {timeout_s:g} s"}
    log = client.run_log(id, run["id"])["text"][-10_000:]
    return {key: run[key] for key in ("state", "results", "error")} | {"log": log}


@_needs("deployments:change")
def deploy_flow(
    client: Client, name: Name, path: FlowPath = "", flow: Entries | None = None
) -> Any:
    """Keep a flow file or flow JSON running under a name. A flow with errors is refused."""
    client.deploy(name, _entries(client, path, flow), strict=True, source=None if flow else path)
    return client.settle(name)


@_needs("deployments:read")
def list_deployments(client: Client) -> Any:
    """List the deployments, with their state."""
    return client.deployments()


@_needs("deployments:read")
def deployment_status(client: Client, name: Name) -> Any:
    """Return the state of a deployment, with the counters and the status of each node."""
    return client.status(name)


@_needs("deployments:run")
def start_deployment(client: Client, name: Name) -> Any:
    """Start a deployment that was stopped."""
    return client.start(name)


@_needs("deployments:run")
def stop_deployment(client: Client, name: Name) -> Any:
    """Stop a deployment; it keeps its revisions and its state."""
    return client.stop(name)


@_needs("deployments:run")
def send_message(client: Client, name: Name, node: str, payload: Any = None) -> Any:
    """Hand a payload to a node (id or name) of a deployment; read_messages shows the outcome."""
    return {"node": client.send(name, node, {} if payload is None else {"payload": payload})}


@_needs("deployments:read")
def read_logs(client: Client, name: Name, last: Last = 100) -> Any:
    """Return the newest lines of the log of a deployment."""
    return client.logs(name)["logs"][-last:]


@_needs("deployments:read")
def read_messages(client: Client, name: Name, node: str = "", last: Last = 20) -> Any:
    """Return the newest messages that reached the debug nodes of a deployment, or one of them."""
    return client.messages(name, node)["messages"][-last:]


def _entries(client: Client, path: str, flow: list[dict[str, Any]] | None) -> list[Any]:
    if bool(path) == (flow is not None):
        raise FlowError(
            f"Got {'both' if path else 'neither'} of path and flow; expected exactly one."
        )
    return flow if flow is not None else list(client.flow(path)["flow"])


class PlatformServer(MCPServer[Any]):
    """Connects to the platform on each request, so it may start later or change its port."""

    def __init__(self, connect: Callable[[], Client], *, is_read_only: bool = False) -> None:
        """``connect`` returns a new platform client."""
        super().__init__(
            "VisualGridDev",
            instructions=INSTRUCTIONS,
            version=version("visualgriddev"),
            log_level="WARNING",
        )
        self._connect = connect
        self._permissions = {function.__name__: permission for function, permission in _TOOLS}
        for function, permission in _TOOLS:
            only_reads = PERMISSIONS[permission].action == "read"
            if only_reads or not is_read_only:
                self.add_tool(
                    self._with_client(function),
                    description=inspect.getdoc(function),
                    annotations=ToolAnnotations(read_only_hint=only_reads),
                    structured_output=False,
                )

    def _with_client(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """Return a function as a tool: without its first parameter, and with JSON as its answer."""

        def call(arguments: dict[str, Any]) -> str:
            with self._connect() as client:
                return json.dumps(function(client, **arguments), ensure_ascii=False)

        async def tool(**arguments: Any) -> str:
            try:
                text = await asyncio.to_thread(call, arguments)
            except VgdError as error:
                raise ToolError(str(error)) from None
            if len(text) > MAX_CHARS:
                raise ToolError(
                    f"The response has {len(text):,} characters; the limit is {MAX_CHARS:,}. "
                    "Request less data."
                )
            return text

        signature = inspect.signature(function, eval_str=True)
        own = signature.replace(parameters=list(signature.parameters.values())[1:])
        tool.__dict__["__signature__"] = own
        return functools.update_wrapper(tool, function, ("__name__", "__doc__"), ())

    async def list_tools(self) -> list[Tool]:
        """Return the tools that the token may use; all while the server cannot be asked."""

        def rights() -> list[str]:
            with self._connect() as client:
                return list(client.me()["permissions"])

        tools = await super().list_tools()
        try:
            allowed = await asyncio.to_thread(rights)
        except VgdError:
            return tools
        return [tool for tool in tools if self._permissions[tool.name] in allowed]
