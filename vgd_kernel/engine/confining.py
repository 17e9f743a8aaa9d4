"""The policy of a run: the platform's, made stricter by the sandbox nodes of the flow."""

from __future__ import annotations

from typing import Any

from vgd_kernel.engine.compile import Plan
from vgd_kernel.model.confinement import SANDBOX_TYPE, TRUSTED, Policy


def flow_policy(plan: Plan, platform: Policy = TRUSTED) -> Policy:
    """Return the platform's policy, restricted by sandbox nodes that cover the whole flow."""
    policy = platform
    for node in plan.nodes.values():
        if node.builtin_type == SANDBOX_TYPE:
            config: Any = node.config
            if config.scope == "flow":
                policy = policy.stricter(config.policy(platform))
    return policy
