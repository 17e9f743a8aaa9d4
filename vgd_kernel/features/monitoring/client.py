"""The calls of a `Client` about the health of flows, recorded series and alerts."""

from __future__ import annotations

from collections.abc import Mapping

from vgd_kernel.services.base_client import BaseClient, Json, url_path


class MonitoringCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def operations(self, *, at: float | None = None) -> Json:
        """Return health and figures of every flow, now or at a time in seconds since 1970."""
        return self._call("GET", "operations", params={} if at is None else {"at": at})

    def series(self, name: str, *, flow: str | None = None, span_s: float = 3600) -> list[Json]:
        """Return the recent series of a name: ``{name, labels, times, values}``.

        Args:
            name: Such as ``vgd_flow_errors_per_second``.
            flow: Only that of this flow; ``""`` stands for all flows together.
            span_s: How far back they go.
        """
        query = {"name": name, "span": span_s} | ({} if flow is None else {"flow": flow})
        series: list[Json] = self._call("GET", "series", params=query)["series"]
        return series

    def alerts(self) -> Json:
        """Return ``alerts`` (pending or firing), ``resolved``, ``silences`` and ``problems``."""
        return self._call("GET", "alerts")

    def alert_rules(self) -> list[Json]:
        """Return the rules that the server evaluates."""
        return list(self._call("GET", "alert-rules")["rules"])

    def acknowledge(self, alert: str) -> Json:
        """Say that you see to an alert, given by its id: nobody is reminded of it any more."""
        return self._call("POST", url_path("alerts", alert, "acknowledge"))

    def silence(self, matchers: Mapping[str, str], duration_s: float, comment: str = "") -> Json:
        """Have nobody told, for a time, of the alerts that have all these labels."""
        body = {"matchers": dict(matchers), "duration_s": duration_s, "comment": comment}
        return self._call("POST", "silences", json=body)

    def unsilence(self, silence: str) -> None:
        """End a silence, given by its id."""
        self._call("DELETE", url_path("silences", silence))


__all__ = ("MonitoringCalls",)
