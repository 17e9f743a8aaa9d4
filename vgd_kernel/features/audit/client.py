"""`Client` methods for the audit log."""

from vgd_kernel.services.base_client import BaseClient, Json


class AuditCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def audit(self, *, after: int = 0) -> list[Json]:
        """Return the audit log entries after a sequence number, oldest first."""
        return list(self._call("GET", "audit", params={"after": after})["entries"])

    def changes(self, **filters: str) -> Json:
        """Return who changed what according to the audit log: ``{changes, more, broken}``.

        Args:
            filters: ``since``, ``until`` and ``during`` in words (``"last week"``); ``who``,
                ``thing`` and ``space`` by name.
        """
        return self._call("GET", "audit/changes", params=filters)
