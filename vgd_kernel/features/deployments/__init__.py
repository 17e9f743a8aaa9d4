"""Deployments: flows that a server keeps running on workers, and rollouts of their revisions.

`flow.deploy()` or the canvas posts a document to the server, which stores it as an immutable
revision. `features.deployments.partitions` splits it by the placements of its tabs, groups and
nodes, and each part runs as one or more replicas (*copies* in the code). A worker that already runs
a replica applies a new revision in place: only the nodes that changed restart. The replicas of a
lost worker start elsewhere from their last state; single-instance ones wait until its *lease* has
expired.

Nodes report whether they work, or `engine.reporting.readiness` infers it. Workers send these
*faults* with each heartbeat, and `condition` turns them into the status that every interface shows.
A cluster runs one release. A worker of another one only keeps running its saved flows until it is
upgraded (`control.outdated_workers`, `services.cluster.handshake`).

- `service`: `Deployments`, the entry point for routes and other features. `store`: its tables.
- `planner` chooses workers. `control.placement_state` decides on every event (pure: events in,
  effects out), and `control.controller` executes the effects over a `link` to each worker.
  `control.embedded` is the server's built-in cluster, and `control.scaling` sizes it.
  `control.crash_isolation` finds the replica that crashes workers.
- `worker`: the worker process. `worker.endpoint` takes orders and `worker.host` runs the replicas.
  A worker can run offline: `worker.data_directory` stores its encrypted orders and its state. After
  a reboot it resumes what the placement's ``when_alone`` allows, under the old epochs, and the
  server adopts that later (`control.offline_policy`). `preload` lets any Dask worker host flows.
- Shared by server and worker: `activity`, `channel`, `heartbeat`, `lease`, `replicas`, `state_sync`
  and `vitals`. `enrollment` and `trust` issue and renew the certificates of machines.
- A worker that the server cannot reach dials out (`worker.uplink`, `control.uplinks`). Its link and
  its relayed wires are streams of that one connection (`uplink`).
- `wires`: carries messages between the parts of a flow on different workers.
- `gateway`: receives HTTP requests, and tunnels each to a worker that serves the route.
- `rollouts`: every revision enters through `rollouts.service`, which stores the pure
  `rollouts.state` before it updates replicas. `rollouts.judge` gives **a canary's verdict** by
  e-values, which stay valid however often they are checked. `rollouts.behavior` compares HTTP
  statuses, the flow's `rollouts.terminal_nodes` and latency, which a `probe` on the workers
  measures only during a rollout. During a canary the sources stay with the old revision, and a
  hidden node sends slots of keys to the new one (`canary`, `wires.canary_split`). A stage is the
  deployment ``NAME.STAGE`` (`rollouts.stages`).
- A part with ``each`` has one *instance* on every device of a group (`control.placement_rules`),
  with its own `device_values`. `rollouts.waves` releases a revision to them step by step,
  `rollouts.wave_rollout` evaluates it, and `group_status` summarizes them. `worker.failing_nodes`
  finds an instance whose messages all fail.
- `harms`: what a revision would discard or replace, which needs the user's `consents`.
  `shifted_ids` recognizes nodes whose generated IDs have changed, so that their state follows.
- `bundle_manager` locks a revision's Python environment; the old revision runs while that is built.
- `model_records`: a revision records its model versions, and a rollback restores them.
- `nodes`: *fitness*, which sets the goals that a revision is evaluated by.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "environments"),
    exports=(
        "cli.confirmation",
        "consents",
        "control.catalog",
        "control.controller",
        "control.worker_discovery",
        "control.embedded",
        "control.placement_state",
        "control.placement_events",
        "control.scaling",
        "errors",
        "gateway.ports",
        "gateway.route_table",
        "gateway.service",
        "group_status",
        "hardware",
        "lease",
        "link",
        "mesh.node",
        "notebook.base_deployment",
        "notebook.portable",
        "own_secrets",
        "partition_map",
        "partitions",
        "planner",
        "replicas",
        "rollouts.job_log",
        "rollouts.model",
        "rollouts.verdicts",
        "rollouts.waves",
        "routes.pages",
        "service",
        "shifted_ids",
        "store.deployments",
        "store.state",
        "table_chunks",
        "uplink.heartbeat_intervals",
        "vitals",
        "worker.data_directory",
        "worker.endpoint",
        "worker.host",
        "worker.process_restart",
        "worker.worker_options",
    ),
    routes=(
        "/dashboard",
        "/deployments",
        "/editor",
        "/history",
        "/pages",
        "/sandbox",
        "/worker-certificates",
        "/workers",
        # others serve these, and this feature describes their changes for the audit log
        "/offers",
        "/secrets",
    ),
    public=("notebook.deployment:Deployment", "notebook.deployment:deployments"),
)
