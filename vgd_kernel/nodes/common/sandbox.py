"""The sandbox node: a confinement policy for a flow or some of its nodes."""

from typing import Any, Literal

from pydantic import Field

from vgd_kernel.model import Context, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.form import Browse
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE, TRUSTED, Policy, listed


class Sandbox(Node):
    """Runs the code of the entire flow, or of selected nodes, in a sandbox.

    Sandboxed Python runs in its own process, with a scratch folder (its working directory) and
    cannot start other processes. Code that exceeds a limit is killed. The reason is shown on the
    node, and the message goes to *catch* with `error.code` set to `sandbox-time`, `-cpu`,
    `-memory`, `-output`, `-files`, `-network`, `-processes`, `-system` or `-crash`.

    JavaScript and TypeScript have the same limits. Each node gets its own process (about 60 MiB, at
    level *kernel* or lower). The flow is blocked while such a node is running, and `RED.util` does
    not include JSONata.

    **Paths and hosts** are enforced for every node, including paths and hosts that come from a
    message. `{folder}` is the flow's folder, unless that is a home directory, and `{output}` is its
    `output/` subfolder. Access to a folder excludes its hidden files. If you leave the paths empty,
    the platform's defaults apply, if there are any. Python code can use `open()` on these paths and
    import modules from the flow's folder. JavaScript has no access to them. Any other write fails,
    except in the temporary folder and in the scratch folder's hidden folders, which are discarded.

    If the platform also sandboxes the flow, the stricter limit applies, and only what both allow is
    permitted.

    **Levels** are shown on the node and by `vgd sandbox status`. *kernel* uses Landlock and
    seccomp, and *namespaces* adds bubblewrap. *process* (macOS, old Linux kernels) enforces only
    the resource limits and does not restrict file or network access. Sandboxed Python is not
    supported on Windows.

    **Blocked** in a sandboxed flow, unless listed in **Allowed nodes**: exec, job, UDP, nodes that
    listen on a port, MCP servers that run as commands, community nodes, node types from other
    packages, and graphs written in Python. Python code in fitness nodes and breakpoints is also
    blocked. An allowed node runs without restrictions, and sandboxed code can send it messages.

    **Differences**: messages, contexts and `state` can contain only plain data, dates, arrays and
    tables. `display` does not render HTML. `print` writes to the log.

    **Not covered**: the other built-in nodes, with their JSONata, templates and regular
    expressions, run in the flow's process. The flow still serves requests on the platform's HTTP
    port and uses its secrets, contexts and the machine's tables, which may grow. Code can read
    installed packages and system libraries, and below *namespaces* it can detect whether a file
    exists. A forged table can make the flow's process use a lot of memory. Notebooks are sandboxed
    only when a sandboxed flow runs them. A flow in the editor or in a test is sandboxed only by its
    own sandbox node. The sandbox does not protect against vulnerabilities in the OS kernel or the
    processor.
    """

    spec = NodeSpec(
        type=SANDBOX_TYPE,
        category="common",
        color="#DDDDDD",
        icon="lock",
        reaches="nothing",
        shares="settings",
        inputs=0,
        outputs=0,
        config=True,
        tags=("confine", "isolate", "untrusted", "limits", "security", "policy"),
        browse={"read": Browse("any", many=True), "write": Browse("any", many=True)},
    )

    scope: Literal["flow", "nodes"] = Field(
        default="flow",
        title="Applies to",
        json_schema_extra={
            "x-vgd": {"labels": {"flow": "the entire flow", "nodes": "nodes that select it"}}
        },
    )
    network: str = text_field(title="Allowed hosts", description="example.org:443, *.example.org")
    read: str = text_field(title="Readable paths", description="{folder}, data, /srv/prices.csv")
    write: str = text_field(title="Writable paths", description="{output}, results")
    nodes: str = text_field(
        title="Allowed nodes", description="Unrestricted node types, such as exec, udp in"
    )
    variables: str = text_field(
        title="Visible variables", description="Process environment variables, such as TZ, APP_*"
    )
    time_s: float = Field(default=TRUSTED.time_s, gt=0, le=1e6, title="Time per message (s)")
    cpu_s: float = Field(default=TRUSTED.cpu_s, gt=0, le=1e6, title="CPU per message (s)")
    memory_mib: int = Field(default=TRUSTED.memory_mib, ge=16, le=1 << 20, title="Memory (MiB)")
    output_mib: int = Field(default=TRUSTED.output_mib, ge=1, le=2047, title="Output (MiB)")
    scratch_mib: int = Field(default=TRUSTED.scratch_mib, ge=1, le=1 << 20, title="Scratch (MiB)")
    least_level: Literal["process", "kernel", "namespaces"] = Field(
        default="process",
        title="Minimum level",
        description="Code does not start if the sandbox level is lower than this.",
    )

    def policy(self, platform: Policy = TRUSTED) -> Policy:
        """Return the requested policy. Empty path lists default to the platform's."""
        lists = {name: listed(getattr(self, name)) for name in ("network", "nodes", "variables")}
        lists["read"] = listed(self.read) or platform.read
        lists["write"] = listed(self.write) or platform.write
        fields: dict[str, Any] = self.model_dump(exclude={"name", "scope"}) | lists
        return Policy(confined=True, **fields)

    def start(self, ctx: Context) -> Receive | None:
        """Do nothing: the engine reads the policy before any node starts."""
        return None
