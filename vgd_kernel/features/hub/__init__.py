"""Multi-user support: a JupyterHub with spaces, shares and usage limits.

A hub lives in one folder, and its roles are the JupyterHub groups ``vgd-ROLE``. A *space* is a
headless Jupyter server for one user or group; with Zero to JupyterHub it is a pod. The hub's
service (`web_service`) authenticates requests, forwards them to spaces and stores the shares. It
runs no user code. A guest reaches only routes that are declared open to a share, and reports are
served from a separate origin. Each space enforces its own limits; `web_service.periodic_tasks`
distributes them, collects the ledgers and runs other features' ``hub_periodic_task``.

- `folder`, `scaffold`, `address`, `process`, `rotation`: the hub's folder, address and process.
- `accounts`, `api`: its users, as system accounts and in JupyterHub.
- `sharing`: shares, and the **permissions that a share grants**, which never exceed the recipient's
  role. `guests`: the requests that these permit. `web_service.auth` and `web_service.gateway` apply
  them to each request, and `web_service.sharing` stores them.
- `releases`: the hidden values that an owner has released to viewers.
- `spaces`: a space's location (`spaces.home`) and permissions (`spaces.permissions`).
- `group_files`: the files in a group's space.
- `usage`: `usage.meter` measures, `usage.policy` decides, and `usage.service` enforces.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "community", "deployments", "jobs", "kubernetes", "monitoring"),
    exports=("cli.hub_folder", "folder", "space_lists", "spaces"),
    public=("notebook.sharing:shared_with_me", "notebook.sharing:shares", "notebook.usage:usage"),
    routes=(
        "/files",
        "/hidden-values",
        "/limits",
        "/plain-secrets",
        "/shares",
        "/usage",
    ),
    questions=("hosting.spaces",),
)
