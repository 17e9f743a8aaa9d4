"""`Client` methods that start, list, await and cancel worker upgrades."""

import base64
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.services.base_client import BaseClient, Json, url_path

POLL_S = 1.0
OUTAGE_S = 120.0
"""How long a wait outlasts a server that is restarting."""

DOWNLOAD_S = 600.0


class UpgradeCalls(BaseClient):
    """Upgrades of workers."""

    def upgrade_devices(
        self,
        to: str | Path,
        devices: str | Sequence[str] = (),
        *,
        labels: Mapping[str, str] | None = None,
        all: bool = False,
        shares: Sequence[int] | None = None,
        max_failures: int | None = None,
        timeout_s: float | None = None,
        soak_s: float | None = None,
    ) -> Json:
        """Start upgrading devices in waves, and return the upgrade. For administrators only.

        Args:
            to: A version on the server's package index, or the path of a wheel on this machine.
            devices: The names of the devices.
            labels: Select the devices that have all of these labels instead.
            all: Select all devices instead.
            shares: The percentage of devices that is upgraded after each wave (1, 10, 50).
            max_failures: How many devices may fail before the upgrade stops (0).
            timeout_s: Time for the new version to connect and start its flows (300).
            soak_s: How long it must then stay healthy (30).
        """
        body: Json = {
            "devices": [devices] if isinstance(devices, str) else list(devices),
            "labels": labels,
            "all": all,
            "shares": shares,
            "max_failures": max_failures,
            "timeout_s": timeout_s,
            "soak_s": soak_s,
        }
        if isinstance(to, Path) or to.endswith(".whl"):
            try:
                content = base64.b64encode(Path(to).expanduser().read_bytes()).decode()
            except OSError as error:
                raise FlowError(f"Cannot read {to}: {error.strerror}. Check the path.") from None
            body["wheel"] = {"name": Path(to).name, "content": content}
        else:
            body["version"] = to
        body = {key: value for key, value in body.items() if value is not None}
        return self._call("POST", "upgrades", json=body, wait_s=DOWNLOAD_S)

    def upgrades(self) -> list[Json]:
        """Return the latest upgrades, newest first."""
        return list(self._call("GET", "upgrades")["upgrades"])

    def upgrade_status(self, id: str = "latest") -> Json:
        """Return an upgrade: ``{id, version, state, reason, wave, counts, devices}``."""
        return self._call("GET", url_path("upgrades", id))

    def cancel_upgrade(self, id: str = "latest") -> Json:
        """Stop an upgrade. Devices that are being verified roll back; upgraded ones do not."""
        return self._call("POST", url_path("upgrades", id, "cancel"))

    def wait_for_upgrade(
        self, id: str = "latest", on_progress: Callable[[Json], object] | None = None
    ) -> Json:
        """Return an upgrade when it has ended; ``on_progress`` is called with each change."""
        upgrade, shown, last_response_s = self.upgrade_status(id), None, time.monotonic()
        while True:
            if on_progress is not None and upgrade != shown:
                on_progress(shown := upgrade)
            if upgrade["state"] != "running":
                return upgrade
            time.sleep(POLL_S)
            try:
                upgrade, last_response_s = self.upgrade_status(upgrade["id"]), time.monotonic()
            except ServerError as error:
                if (
                    400 <= (error.status or 0) < 500
                    or time.monotonic() - last_response_s > OUTAGE_S
                ):
                    raise
