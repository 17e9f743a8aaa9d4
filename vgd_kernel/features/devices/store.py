"""The table of devices: one JSON document for each."""

from __future__ import annotations

from collections.abc import Mapping

from vgd_kernel.features.devices.record import DeviceRecord
from vgd_kernel.system.sqlite import Database


class DeviceTable:
    """The table of devices, with one JSON document for each."""

    def __init__(self, database: Database) -> None:
        """Use an open database."""
        self._database = database

    def all(self) -> dict[str, DeviceRecord]:
        """Return the devices by name."""
        rows = self._database.read("SELECT name, body FROM device")
        return {name: DeviceRecord.from_text(body) for name, body in rows}

    def write(self, bodies: Mapping[str, str | None]) -> None:
        """Replace documents in one transaction; None deletes one."""
        with self._database.transaction() as connection:
            for name, body in bodies.items():
                if body is None:
                    connection.execute("DELETE FROM device WHERE name = ?", (name,))
                else:
                    connection.execute("REPLACE INTO device VALUES (?, ?)", (name, body))
