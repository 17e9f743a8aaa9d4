"""Client methods for the health of flows, recorded series and alerts."""

from collections.abc import Mapping

from vgd_kernel.services.base_client import BaseClient, Json, url_path


class MonitoringCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def operations(self, *, at: float | None = None) -> Json:
        """Return the health and metrics of every flow, now or at a Unix timestamp."""
        return self._call("GET", "operations", params={} if at is None else {"at": at})

    def series(self, name: str, *, flow: str | None = None, span_s: float = 3600) -> list[Json]:
        """Return the recent series of a name: ``{name, labels, times, values}``.

        Args:
            name: Such as ``vgd_flow_errors_per_second``.
            flow: The flow to filter by. ``""`` selects the total for all flows.
            span_s: The time range in seconds.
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
        """Acknowledge an alert by ID, which stops its reminders."""
        return self._call("POST", url_path("alerts", alert, "acknowledge"))

    def silence(self, matchers: Mapping[str, str], duration_s: float, comment: str = "") -> Json:
        """Temporarily silence the alerts that have all of these labels."""
        body = {"matchers": dict(matchers), "duration_s": duration_s, "comment": comment}
        return self._call("POST", "silences", json=body)

    def unsilence(self, silence: str) -> None:
        """End a silence by ID."""
        self._call("DELETE", url_path("silences", silence))
