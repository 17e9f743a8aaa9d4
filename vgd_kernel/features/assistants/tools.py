"""The MCP server behind ``vgd mcp``, which exposes the platform as tools for assistants.

Every tool calls the server's REST API with the user's token, and nothing runs in this process. The
server therefore enforces permissions and writes the audit log; hiding a tool only avoids a rejected
request.
"""

import asyncio
import functools
import inspect
import json
from collections.abc import Callable
from http import HTTPStatus
from importlib.metadata import version
from typing import Annotated, Any, TypeVar

from mcp.server import MCPServer
from mcp.server.mcpserver.exceptions import ToolError, UnexpectedToolError
from mcp.types import CallToolResult, TextContent, Tool, ToolAnnotations
from pydantic import Field

from vgd_kernel.features.assistants.flow_tools import TOOLS
from vgd_kernel.features.assistants.job_runs import (
    DEFAULT_LOG_CHARS,
    DEFAULT_ROWS,
    Rows,
    call_in_job,
    describe_run,
    run_to_end,
    with_short_tables,
)
from vgd_kernel.features.assistants.job_tools import (
    JOB_TOOLS,
    FlowPath,
    Last,
    job_to_run,
    save_jobs,
)
from vgd_kernel.features.assistants.run_tools import RUN_TOOLS
from vgd_kernel.model.errors import FlowError, ServerError, VgdError
from vgd_kernel.model.rights import PERMISSIONS
from vgd_kernel.services.client import Client

MAX_CHARS = 400_000
"""The limit for one response: about 100,000 tokens, more than an assistant should get."""

INSTRUCTIONS = (
    "VisualGridDev runs flows: Node-RED flow JSON, an array of entries with id, type, z (the id "
    "of the tab), x, y, wires and the fields of their type. To build one, look up node types, "
    "check the flow, save it, then run it once, schedule it as a job, or deploy it to keep it "
    "running. It is usually easier to write the flow in Python, with describe_python_method and "
    "build_flow. For tables, look at the files with preview_table, and use the table steps of "
    "list_node_types(tables=true). To learn why a job failed, use list_runs and read_run; to "
    "learn which jobs write a table and whether it is stale, use read_map. Never "
    "put secrets in a flow. If the user has the flow open, use read_open_flow and edit_open_flow: "
    "the user then reviews your change on the canvas."
)

Entries = Annotated[list[dict[str, Any]], Field(description="Node-RED flow JSON.")]
Name = Annotated[str, Field(description="Name of the deployment.")]
FunctionT = TypeVar("FunctionT", bound=Callable[..., Any])

_TOOLS: list[tuple[Callable[..., Any], str]] = [*(TOOLS | JOB_TOOLS | RUN_TOOLS).items()]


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
    """Return what is wrong with a flow file or with flow JSON; nothing is started.

    "details" has the severity (error or warning), node ID, field and code of each problem.
    """
    entries, folder = _entries(client, path, flow), path.strip("/").rpartition("/")[0]
    problems = client.check_flow(entries, folder=folder)
    problems += [
        each | {"text": f"In run_flow, {each['text']}"}
        for each in client.check_flow(entries, folder=folder, as_job=True)
        if each not in problems
    ]
    keys = "severity", "node", "field", "code"
    details = [{key: each[key] for key in keys} for each in problems]
    return {"problems": [each["text"] for each in problems], "details": details}


@_needs("flows:read")
def describe_python_method(client: Client, type: str) -> Any:
    """Return the signature and the help of the Python method for a node type, for build_flow."""
    from vgd_kernel.features.assistants.notebook.python_flows import describe_method

    return describe_method(type)


@_needs("jobs:change")
def build_flow(client: Client, path: FlowPath, code: str, revision: str | None = None) -> Any:
    """Save the flow that Python code assigns to the variable flow, and return its problems.

    The code runs on the server as a job. It should only build the flow; use run_flow, schedule_flow
    or deploy_flow afterward. A call of flow.schedule() takes effect after the flow is saved. To
    replace a file, give its revision. Each node type is a method of the flow and of every node, and
    calling it on a node wires the two. node[1] is a node's second output.

        import vgd_kernel as vgd
        from vgd_kernel import col

        def count(msg):
            return {**msg, "payload": len(msg["payload"])}

        flow = vgd.Flow("late")
        late = flow.inject().read_table("trips.csv").filter_rows(col("minutes") > 45)
        late.join_tables(flow.read_table("drivers.csv"), on="driver").write_table("late.csv")
        late.python(count).debug(name="count")
    """
    from vgd_kernel.features.assistants.notebook.python_flows import execute

    failure = "The flow was not saved, because its code failed:"
    built = call_in_job(client, path, execute, code, failure=failure)
    answer = _save_built_flow(client, path, built["flow"], revision)
    answer["nodes"] = {entry["id"]: entry["type"] for entry in built["flow"]}
    answer |= check_flow(client, path)
    if built["schedules"]:  # last, so that no error can follow the creation of a job
        try:
            answer["jobs"] = save_jobs(client, path, built["schedules"])
        except VgdError as error:
            raise FlowError(
                f"The flow was saved as revision {answer['revision']}, but flow.schedule() "
                f"failed: {error}"
            ) from None
    return answer


def _save_built_flow(client: Client, path: str, flow: Entries, revision: str | None) -> Any:
    """Save a flow, unless a repeated call or the code itself has saved the same one."""
    try:
        return save_flow(client, path, flow, revision)
    except ServerError as error:
        if error.status != HTTPStatus.CONFLICT:
            raise
        stored = client.flow(path)
        if stored["flow"] != flow:
            raise
    return {"path": stored["path"], "revision": stored["revision"]}


@_needs("jobs:change")
def preview_table(
    client: Client,
    path: Annotated[str, Field(description="A table file, or a flow file together with node.")],
    node: Annotated[str, Field(description="ID or name of a step of the flow.")] = "",
    rows: Annotated[int, Field(ge=0, le=30)] = DEFAULT_ROWS,
) -> Any:
    """Return the columns, types and first rows of a file (CSV, Excel, Parquet) or of a flow's step.

    The path is relative to the server's folder. The flow does not run, and writes nothing. Values
    are shown as short strings, for the first 40 columns.
    """
    from vgd_kernel.features.assistants.notebook.table_previews import preview_file, preview_step

    failure = f"Cannot preview {node or path}:"
    if path.endswith(".flow.json"):
        client.flow(path)  # refuses a file that is missing, or that the user may not read
        file = path.rpartition("/")[2]  # the job runs in the flow's folder
        return call_in_job(client, path, preview_step, file, node, rows, failure=failure)
    if node:
        raise FlowError(f"{path} is not a flow file, so it has no nodes. Leave out node.")
    return call_in_job(client, "preview.flow.json", preview_file, path, rows, failure=failure)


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
    rows: Rows = DEFAULT_ROWS,
) -> Any:
    """Run a flow file once: its inject nodes fire, and it ends when nothing is left to do.

    The results are the last values of its named debug nodes; "labeled" has their row labels.
    Parameters: payload (what the inject nodes send), run_for_s, and the environment values of its
    tabs. The run is that of a job of the flow, which is added if there is none, and is canceled
    after the timeout. "nodes" has each node's outcome, message counts, status, errors and warnings,
    and "problems" is check_flow's.
    """
    with job_to_run(client, path) as job:
        run = run_to_end(client, job, parameters, timeout_s)
        return describe_run(client, run, rows, DEFAULT_LOG_CHARS) | check_flow(client, path)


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
    """Return the state of a deployment, with the counters and the status of each node.

    "questions" lists the approvals and other questions that messages are waiting for. A person
    answers them, on the deployment's canvas or with its answer() method in Python.
    """
    status = client.status(name)
    if status["nodes"]:
        try:
            status["questions"] = client.ask(name, "", "person.questions", {})
        except ServerError as error:
            status["questions_error"] = str(error)
    return status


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
    """Return the newest lines of the log of a deployment. For a job, use read_run."""
    return client.logs(name)["logs"][-last:]


@_needs("deployments:read")
def read_messages(
    client: Client, name: Name, node: str = "", last: Last = 20, rows: Rows = DEFAULT_ROWS
) -> Any:
    """Return the newest messages that reached the debug nodes of a deployment, or one of them."""
    messages = client.messages(name, node)["messages"][-last:]
    return [with_short_tables(message, rows) for message in messages]


def _entries(client: Client, path: str, flow: list[dict[str, Any]] | None) -> list[Any]:
    if bool(path) == (flow is not None):
        raise FlowError(
            f"Got {'both' if path else 'neither'} of path and flow; expected exactly one."
        )
    return flow if flow is not None else list(client.flow(path)["flow"])


def _with_note(result: CallToolResult, note: str) -> CallToolResult:
    """Add a note to an answer, which stays valid JSON: as a key of an object, or else after it."""
    match result.content:
        case [TextContent(text=text)] if text.startswith("{"):
            texts = [_compact(json.loads(text) | {"unknown_arguments": note})]
        case _:
            texts = [*(each.text for each in result.content if each.type == "text"), note]
    return CallToolResult(content=[TextContent(type="text", text=text) for text in texts])


def _compact(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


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
        self._parameters: dict[str, list[str]] = {}
        for function, permission in _TOOLS:
            self._parameters[function.__name__] = list(inspect.signature(function).parameters)[1:]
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
                result = function(client, **arguments)
            return _compact(result)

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

    async def call_tool(self, name: str, arguments: dict[str, Any], context: Any = None) -> Any:
        """Call a tool, and note in its answer the arguments that it does not have.

        The library drops them silently, so an agent would believe that they had an effect.
        """
        known = self._parameters.get(name, list(arguments))
        if not (unknown := [argument for argument in arguments if argument not in known]):
            return await super().call_tool(name, arguments, context)
        note = (
            f"Ignored unknown arguments: {', '.join(unknown)}. {name} takes "
            f"{', '.join(known) or 'no arguments'}."
        )
        try:
            result = await super().call_tool(name, arguments, context)
        except UnexpectedToolError:
            raise
        except ToolError as error:
            raise ToolError(f"{error}\n{note}") from error.__cause__
        return _with_note(result, note) if isinstance(result, CallToolResult) else result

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
