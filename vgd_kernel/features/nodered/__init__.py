"""``vgd serve FILE``: one flows file, run as Node-RED runs it, behind Node-RED's admin API.

With ``--processes``, tabs that share nothing in memory run in child processes. In any doubt a tab
stays in the main process. HTTP and WebSocket nodes of all processes share the main one's port.

- `flows_file`: assembles the parts.
- `runtime`: the flows and their run (`runtime.runtime`), Node-RED's user directory
  (`runtime.files`), and the encrypted credentials file (`runtime.vault`).
- `admin`: the API. `admin.table` lists each route with its permission, and `admin.access` checks
  tokens and passwords.
- `editor`: the canvas as a page below the admin root.
- `processes`: `model.distribution.shared_state` and `processes.bonds` find what tabs share,
  `processes.planner` assigns them to processes, and `processes.spread` presents the result as one
  run.
- `cli.serve`: the command. `cli.share_process`: the entry point of a child process.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("community", "servers", "tables"),
    exports=("admin.debug", "admin.encoding", "admin.inject", "runtime.entries"),
)
