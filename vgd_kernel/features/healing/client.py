"""Client methods for incidents, remedies and the dead-letter queue."""

from vgd_kernel.services.base_client import BaseClient, Json, url_path

REMEDY_S = 60.0
"""Timeout for a remedy, which may start a worker and move replicas there."""

RESEND_ALL_S = 600.0
"""Timeout for resending a full dead-letter queue, with one round trip to a worker per message."""


class HealingCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def healing(self, *, since: float = 0.0, flow: str = "") -> Json:
        """Return ``incidents``, ``rules``, ``forecasts``, ``capacity`` and ``set_aside`` counts.

        Args:
            since: Exclude incidents that ended before this time, in seconds since the epoch.
            flow: The deployment to filter by.
        """
        return self._call("GET", "healing", params={"since": since, "flow": flow})

    def heal(self, name: str, remedy: str, target: str = "", *, dry_run: bool = False) -> Json:
        """Run a remedy on a deployment, optionally as a dry run, and return the action."""
        body = {"flow": name, "remedy": remedy, "target": target, "dry_run": dry_run}
        return self._call("POST", "healing/actions", json=body, wait_s=REMEDY_S)

    def apply_action(self, id: str) -> Json:
        """Apply a proposed, dry-run or planned action now, and return it."""
        return self._call(
            "POST", url_path("healing", "actions", id, "apply"), json={}, wait_s=REMEDY_S
        )

    def undo_action(self, id: str) -> Json:
        """Undo an action and return it."""
        return self._call(
            "POST", url_path("healing", "actions", id, "undo"), json={}, wait_s=REMEDY_S
        )

    def set_healing_rule(self, mode: str, *, flow: str = "*", remedy: str = "*") -> list[Json]:
        """Set ``allow``, ``ask``, ``rehearse``, ``forbid`` or ``default``; return all rules."""
        body = {"flow": flow, "remedy": remedy, "mode": mode}
        return list(self._call("PUT", "healing/rules", json=body)["rules"])

    def set_aside(self, name: str) -> list[Json]:
        """Return a deployment's dead-letter queue, oldest first."""
        return list(self._call("GET", url_path("deployments", name, "set-aside"))["messages"])

    def resend(self, name: str, id: int, msg: Json | None = None, *, node: str = "") -> str:
        """Resend a failed message, or a corrected version of it, and return the node's ID."""
        path = url_path("deployments", name, "set-aside", id)
        return str(self._call("POST", path, json={"msg": msg, "node": node})["node"])

    def resend_all(self, name: str, node: str = "") -> Json:
        """Resend a node's failed messages, or all; return the counts ``resent`` and ``skipped``."""
        path = url_path("deployments", name, "set-aside")
        return self._call("POST", path, json={"node": node}, wait_s=RESEND_ALL_S)

    def drop_set_aside(self, name: str, id: int) -> None:
        """Delete a message from the dead-letter queue."""
        self._call("DELETE", url_path("deployments", name, "set-aside", id))
