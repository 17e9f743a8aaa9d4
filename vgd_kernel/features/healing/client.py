"""The calls of the client that are about healing."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any
from urllib.parse import quote

Json = dict[str, Any]

REMEDY_S = 60.0
"""Longest time that a remedy takes: a worker starts, and copies move there."""


class HealingCalls(ABC):
    """A part of `vgd_kernel.services.client.Client`."""

    @abstractmethod
    def _call(self, method: str, path: str, *, wait_s: float = 0.0, **request: Any) -> Json:
        """Send a request and return the answer."""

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
        return self._call("POST", f"healing/actions/{_part(id)}/apply", json={}, wait_s=REMEDY_S)

    def undo_action(self, id: str) -> Json:
        """Take an action back, and return it."""
        return self._call("POST", f"healing/actions/{_part(id)}/undo", json={}, wait_s=REMEDY_S)

    def set_healing_rule(self, mode: str, *, flow: str = "*", remedy: str = "*") -> list[Json]:
        """Set ``allow``, ``ask``, ``rehearse``, ``forbid`` or ``default``; return all rules."""
        body = {"flow": flow, "remedy": remedy, "mode": mode}
        return list(self._call("PUT", "healing/rules", json=body)["rules"])

    def set_aside(self, name: str) -> list[Json]:
        """Return the messages of a deployment that were set aside, oldest first."""
        return list(self._call("GET", f"deployments/{_part(name)}/set-aside")["messages"])

    def resend(self, name: str, id: int, msg: Json | None = None, *, node: str = "") -> str:
        """Send one of them again, or a mended one in its place; return the id of its node."""
        path = f"deployments/{_part(name)}/set-aside/{_part(id)}"
        return str(self._call("POST", path, json={"msg": msg, "node": node})["node"])

    def drop_set_aside(self, name: str, id: int) -> None:
        """Forget one of them."""
        self._call("DELETE", f"deployments/{_part(name)}/set-aside/{_part(id)}")


def _part(value: object) -> str:
    return quote(str(value), safe="")


__all__ = ("HealingCalls",)
