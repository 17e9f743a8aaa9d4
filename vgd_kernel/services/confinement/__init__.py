"""Python in confined workers, one for each node, forked from a zygote.

A *policy* is the strictest of what the platform's settings, the flow and the node ask for; the
platform's reaches workers as a *sandbox* node in the flow
(`vgd_kernel.model.security.confinement`). Workers run under rlimits, Landlock and seccomp, inside
bubblewrap where the machine allows it. Nothing that comes from a worker is trusted or unpickled.
Nodes that would reach past the policy are refused (`vgd_kernel.model.security.confinement_rules`),
and confined JavaScript gets one process for each node (`vgd_kernel.services.nodejs.functions`).

- Who may reach what: `config` (the administrator's settings), `grants` (the owner's) and `access`.
  `vgd_kernel.engine.execution.sandbox_guard` enforces paths and hosts, for workers through
  `file_requests`.
- The platform's side: `service`, `zygotes`, `supervisor`, `confined_node`, `place`.
- `environment_nodes` and `objects`: the same workers run the code of a flow that has its own Python
  packages. Without a policy, they come from a zygote that restricts nothing.
- `inside`: what runs in the zygote and its workers. `frames`: what passes between the two sides.
- The restrictions: `layers`, `view`, `landlock`, `seccomp`, and `meter`, which watches the limits.
"""
