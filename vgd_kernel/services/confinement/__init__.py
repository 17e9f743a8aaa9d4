"""The Python sandbox: one restricted worker process per node, forked from a zygote.

A *policy* is the strictest combination of the platform's settings, the flow and the node. The
platform's policy is sent along as a *sandbox* node in the flow
(`vgd_kernel.toolkit.security.confinement`). Workers run under rlimits, Landlock and seccomp, and
inside bubblewrap where available. Their output is never trusted or unpickled. Nodes that would
bypass the policy are rejected (`vgd_kernel.toolkit.security.confinement_rules`), and sandboxed
JavaScript gets one process per node (`vgd_kernel.services.nodejs.functions`).

- Access rules: `config` (the administrator's), `grants` (the owner's) and `access`.
  `vgd_kernel.engine.execution.sandbox_guard` enforces paths and hosts, for workers through
  `confined_node.FileRequests`.
- The platform's side: `service`, `zygotes`, `supervisor`, `connection`, `confined_node`.
- `objects`: passes values for flows with their own Python packages, which use the same workers.
  Without a policy, their zygote restricts nothing.
- `inside`: the code of the zygote and its workers. `frames`: the wire protocols.
- Restrictions: `layers`, `view`, `landlock`, `seccomp`, and `meter`, which enforces the limits.
"""
