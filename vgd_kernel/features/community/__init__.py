"""Community nodes: Node-RED's packages from npm, installed and run unchanged.

The tabs that have community nodes (`vgd_kernel.engine.planning.islands`) run in one Node.js
process, under Node-RED's own runtime, with its core nodes, wires, hooks and contexts. Python still
decides what starts and stops, and runs the nodes that Node-RED lacks. The process starts only when
a flow needs it, and its code is not sandboxed.

- Types: `packages` finds the installed packages, `catalogue` offers their types to the registry,
  and `node_classes` generates a class, a form and help for each.
- Running: `sidecar` supervises the process, `flat_flow` builds the flow that it runs, and
  `hosted_nodes` tracks its nodes and their messages, and disables those that crash it.
- Bridges to the run: `sidecar_handlers` (messages, counts and errors), `context_bridge` (context
  values) and `http_proxy` (HTTP and WebSockets).
- `user_folder` finds the nodes next to a flow, and `credential_updates` stores the credentials they
  change. `static_node_types` and `js_literals` read their types without running them.
- `palette`: searching npm and installing packages, starting at `palette.manager`.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit",),
    exports=(
        "cli.palette",
        "installation",
        "installed",
        "palette.requests",
        "palette.manager",
        "palette.specs",
        "credential_updates",
        "settings",
        "user_folder",
        "settings_server",
        "user_settings",
    ),
    routes=("/packages",),
    implements=("NodeRedRuntime",),
    questions=("packages.",),
)
