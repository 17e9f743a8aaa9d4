"""The calls of a client that are about alerts."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote

Json = dict[str, Any]


class AlertCalls(ABC):
    """A part of `vgd_kernel.services.client.Client`."""

    @abstractmethod
    def _call(self, method: str, path: str, *, wait_s: float = 0.0, **request: Any) -> Json:
        """Send a request and return the answer."""

    def alerts(self) -> Json:
        """Return ``alerts`` (pending or firing), ``resolved``, ``silences`` and ``problems``."""
        return self._call("GET", "alerts")

    def alert_rules(self) -> list[Json]:
        """Return the rules that the server evaluates."""
        return list(self._call("GET", "alert-rules")["rules"])

    def acknowledge(self, alert: str) -> Json:
        """Say that you see to an alert, given by its id: nobody is reminded of it any more."""
        return self._call("POST", f"alerts/{quote(alert, safe='')}/acknowledge")

    def silence(self, matchers: Mapping[str, str], duration_s: float, comment: str = "") -> Json:
        """Have nobody told, for a time, of the alerts that have all these labels."""
        body = {"matchers": dict(matchers), "duration_s": duration_s, "comment": comment}
        return self._call("POST", "silences", json=body)

    def unsilence(self, silence: str) -> None:
        """End a silence, given by its id."""
        self._call("DELETE", f"silences/{quote(silence, safe='')}")


__all__ = ("AlertCalls",)
