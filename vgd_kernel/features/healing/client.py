"""The calls of a `Client` about incidents, remedies and failed messages."""

from __future__ import annotations

from vgd_kernel.services.base_client import BaseClient, Json, url_path

REMEDY_S = 60.0
"""Longest time that a remedy takes: a worker starts, and copies move there."""


class HealingCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def healing(self, *, since: float = 0.0, flow: str = "") -> Json:
        """Return ``incidents``, ``rules``, ``forecasts``, ``capacity`` and ``set_aside`` counts.

        Args:
            since: Leave out incidents that ended before; seconds since 1970.
            flow: Only those of one deployment.
        """
        return self._call("GET", "healing", params={"since": since, "flow": flow})

    def heal(self, name: str, remedy: str, target: str = "", *, dry_run: bool = False) -> Json:
        """Carry out a remedy on a deployment, or only rehearse it; return the action."""
        body = {"flow": name, "remedy": remedy, "target": target, "dry_run": dry_run}
        return self._call("POST", "healing/actions", json=body, wait_s=REMEDY_S)

    def apply_action(self, id: str) -> Json:
        """Carry out a proposed, rehearsed or planned action now, and return it."""
        return self._call(
            "POST", url_path("healing", "actions", id, "apply"), json={}, wait_s=REMEDY_S
        )

    def undo_action(self, id: str) -> Json:
        """Take an action back, and return it."""
        return self._call(
            "POST", url_path("healing", "actions", id, "undo"), json={}, wait_s=REMEDY_S
        )

    def set_healing_rule(self, mode: str, *, flow: str = "*", remedy: str = "*") -> list[Json]:
        """Set ``allow``, ``ask``, ``rehearse``, ``forbid`` or ``default``; return all rules."""
        body = {"flow": flow, "remedy": remedy, "mode": mode}
        return list(self._call("PUT", "healing/rules", json=body)["rules"])

    def set_aside(self, name: str) -> list[Json]:
        """Return the messages of a deployment that were set aside, oldest first."""
        return list(self._call("GET", url_path("deployments", name, "set-aside"))["messages"])

    def resend(self, name: str, id: int, msg: Json | None = None, *, node: str = "") -> str:
        """Send one of them again, or a mended one in its place; return the id of its node."""
        path = url_path("deployments", name, "set-aside", id)
        return str(self._call("POST", path, json={"msg": msg, "node": node})["node"])

    def drop_set_aside(self, name: str, id: int) -> None:
        """Forget one of them."""
        self._call("DELETE", url_path("deployments", name, "set-aside", id))


__all__ = ("HealingCalls",)
