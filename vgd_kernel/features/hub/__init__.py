"""VisualGridDev for many people: a JupyterHub, its spaces, shares and usage limits.

A hub lives in one folder, and its roles are the JupyterHub groups ``vgd-ROLE``. A *space* is a
headless Jupyter server for one person or group; beside Zero to JupyterHub it is a pod. The hub's
service (`web_service`) authenticates requests, forwards them to spaces and keeps the shares. It
runs none of their code. A guest reaches only routes that are declared open to a share, and reports
are served from a separate origin. Each space enforces its own limits; `web_service.chores`
distributes them, collects the ledgers and runs the ``hub_chore`` part of other features.

- `folder`, `creating`, `address`, `process`, `renewing`: the hub's folder, address and process.
- `accounts`, `api`: its people, as system accounts and in JupyterHub.
- `sharing`: shares, and the **permissions that a share grants**, which never exceed the receiver's
  role. `guests`: which requests these permit. `shares`: the file that stores them.
  `web_service.asking` and `web_service.gateway` apply them to each request.
- `spaces`: where a space lives (`spaces.home`), and who may do what in it (`spaces.entry`).
- `group_files`: the files in a group's space.
- `usage`: `usage.meter` measures, `usage.rulings` decides, and `usage.service` enforces.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "community", "deployments", "jobs", "kubernetes", "monitoring"),
    exports=("cli.hub_folder", "folder", "space_lists", "spaces"),
    public=("notebook.sharing:shared_with_me", "notebook.sharing:shares", "notebook.usage:usage"),
)
