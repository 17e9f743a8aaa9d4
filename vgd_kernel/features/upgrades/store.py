"""The database table of recent upgrades, stored as JSON."""

from vgd_kernel.system.sqlite import Database

HISTORY = 20


class UpgradeTable:
    """Reads and writes upgrades. Every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> list[str]:
        """Return the upgrades, oldest first."""
        rows = self._database.read("SELECT body FROM worker_upgrade ORDER BY number")
        return [body for (body,) in rows]

    def put(self, id: str, body: str) -> None:
        """Save an upgrade, and delete those beyond `HISTORY`."""
        with self._database.transaction() as connection:
            connection.execute(
                "INSERT INTO worker_upgrade (id, body) VALUES (?, ?) "
                "ON CONFLICT (id) DO UPDATE SET body = excluded.body",
                (id, body),
            )
            connection.execute(
                "DELETE FROM worker_upgrade "
                "WHERE number <= (SELECT max(number) FROM worker_upgrade) - ?",
                (HISTORY,),
            )
