"""Adds a sandbox policy to a flow as a sandbox node, and reads the policy back from such nodes.

That way, the policy travels with the flow document.
"""

from collections.abc import Iterable, Mapping
from dataclasses import asdict
from typing import Any

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type, installed
from vgd_kernel.nodes.common.sandbox import Sandbox
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE, TRUSTED, Policy


def confined(entries: Iterable[Entry], policy: Policy, name: str) -> list[Entry]:
    """Return a flow's entries plus a sandbox node for the policy, if the policy confines.

    The node has the paths of ``policy`` but not its further layers, so a platform also gives the
    run its `Policy` as a service.
    """
    entries = list(entries)
    if not policy.confined:
        return entries
    fields = {
        key: ", ".join(value) if isinstance(value, tuple) else value
        for key, value in asdict(policy).items()
        if key not in ("confined", "within") and (value or key not in ("read", "write"))
    }
    id, ids = f"sandbox-{name}", {entry["id"] for entry in entries}
    node = {"type": installed().builtin_name(SANDBOX_TYPE), "name": name, "scope": "flow", **fields}
    while id in ids:
        if {"id": id, **node} in entries:
            return entries
        id += "-2"
    return [*entries, {"id": id, **node}]


def asked_by(entries: Iterable[Mapping[str, Any]], platform: Policy = TRUSTED) -> Policy:
    """Return the platform's policy, tightened by the flow-scoped sandbox nodes."""
    policy = platform
    for entry in entries:
        if has_type(entry, SANDBOX_TYPE) and not entry.get("d"):
            sandbox = Sandbox.load(entry)
            if sandbox.scope == "flow":
                policy = policy.stricter(sandbox.policy(platform))
    return policy
