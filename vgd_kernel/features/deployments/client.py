"""What a client asks of rollouts, of the history of deployments, and of stages."""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from typing import Any
from urllib.parse import quote

from vgd_kernel.features.deployments.rollouts.model import Rollout
from vgd_kernel.services.client_kept import Json

FOLLOW_EVERY_S = 0.5
"""A rollout is judged every second."""


class RolloutCalls(ABC):
    """A part of `vgd_kernel.services.client.Client`."""

    @abstractmethod
    def _call(self, method: str, path: str, *, wait_s: float = 0.0, **request: Any) -> Json:
        """Send a request and return the answer."""

    def end_rollout(self, name: str, *, keep: bool) -> Json:
        """Finish a rollout and keep the new revision, or abort it; return the deployment."""
        return self._call("POST", _path(name, "rollout/finish" if keep else "rollout/abort"))

    def follow_rollout(
        self, name: str, show: Callable[[Json], None], *, timeout_s: float | None = None
    ) -> Json:
        """Show a rollout until it is over, needs a person, or time is up; return the deployment.

        A rollout needs a person when it has ended without an answer, or its deployment is stopped.
        """
        began_s = time.monotonic()
        while True:
            deployment = self._call("GET", _path(name))
            rollout = deployment["rollout"]
            if rollout is None:
                return deployment
            show(rollout)
            is_late = timeout_s is not None and time.monotonic() - began_s >= timeout_s
            if is_late or rollout["phase"] == "waiting" or deployment["desired"] == "stopped":
                return deployment
            time.sleep(FOLLOW_EVERY_S)

    def history(self, name: str = "", *, days: float = 30.0) -> Json:
        """Return ``{revisions, figures}`` of a deployment, or of all (then with ``flows``)."""
        return self._call(
            "GET", _path(name, "history") if name else "history", params={"days": days}
        )

    def promotion(
        self,
        name: str,
        to: str,
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, str] | None = None,
    ) -> Json:
        """Return what `promote` would change, and what stands in its way."""
        body = {"to": to, "placement": placement, "environment": dict(environment or {})}
        return self._call("POST", _path(name, "promotion/preview"), json=body)

    def promote(
        self,
        name: str,
        to: str,
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, str] | None = None,
        *,
        rollout: Rollout = "at-once",
        revision: int | None = None,
    ) -> Json:
        """Give the newest revision of a deployment to a stage; return the stage's deployment.

        Args:
            name: The deployment.
            to: The stage.
            placement: Of the stage, from now on; as before when None.
            environment: Values of the stage to set; its others stay.
            rollout: How the revision takes over there.
            revision: Refuse when the newest is not this one.
        """
        body: Json = {"to": to, "placement": placement, "environment": dict(environment or {})}
        body |= {"rollout": rollout, "revision": revision}
        return self._call("POST", _path(name, "promotion"), json=body)


def _path(name: str, rest: str = "") -> str:
    return f"deployments/{quote(name, safe='')}/{rest}".removesuffix("/")


__all__ = ("FOLLOW_EVERY_S", "RolloutCalls")
