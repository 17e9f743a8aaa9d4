"""``vgd serve FILE``: runs one flows file as Node-RED does, behind Node-RED's admin API.

With ``--processes``, tabs that share nothing in memory run in child processes. When in doubt, a tab
stays in the main process. HTTP and WebSocket nodes of all processes share the main one's port.

- `flows_file`: assembles the parts.
- `runtime`: the flows and their run (`runtime.runtime`), Node-RED's user directory
  (`runtime.files`), and the encrypted credentials file (`runtime.credential_store`).
- `admin`: the API. `admin.route_table` lists the routes, and `admin.access` checks tokens and
  passwords.
- `editor`: the canvas as a page below the admin root.
- `processes`: distributes tabs over child processes, and presents the result as one run.
- `cli.serve_flows`: its part of the command.
- `cli.share_process`: the entry point of a child process.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("community", "tables"))
