"""`Client` methods for devices."""

from collections.abc import Mapping, Sequence

from vgd_kernel.services.base_client import BaseClient, Json, url_path


class DeviceCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def devices(self) -> list[Json]:
        """Return all devices, including those that are offline."""
        return list(self._call("GET", "devices")["devices"])

    def device(self, name: str) -> Json:
        """Return one device."""
        return self._call("GET", url_path("devices", name))

    def label_device(
        self,
        name: str,
        labels: Mapping[str, str | None] | None = None,
        *,
        reset: Sequence[str] = (),
    ) -> Json:
        """Change a device's labels, even while it is offline, and return the device.

        Args:
            name: The device.
            labels: The labels to set; None as a value removes one.
            reset: The keys for which the device's own ``--label`` applies again.
        """
        keys = [reset] if isinstance(reset, str) else list(reset)
        body = {"labels": dict(labels or {}), "reset": keys}
        return self._call("PATCH", url_path("devices", name), json=body)

    def device_log(self, name: str, *, lines: int = 200) -> list[str]:
        """Return the last lines that a device's worker has printed since it started."""
        path = url_path("devices", name, "log")
        return list(self._call("GET", path, params={"lines": lines})["lines"])

    def restart_device(self, name: str) -> Json:
        """Ask a device's worker to drain and restart; return it, with the ``jobs`` it waits for."""
        return self._call("POST", url_path("devices", name, "restart"))

    def remove_device(self, name: str, *, force: bool = False) -> Json:
        """Revoke a device's certificate and remove it; one that is online needs ``force``."""
        query = {"force": "true"} if force else {}
        return self._call("DELETE", url_path("devices", name), params=query)

    def forget_device_clones(self, name: str) -> Json:
        """Clear a device's clone reports, and accept its current or next hardware."""
        return self._call("DELETE", url_path("devices", name, "clones"))
