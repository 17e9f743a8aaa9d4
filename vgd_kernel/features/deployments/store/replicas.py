"""The table that records the last worker and epoch of each replica."""

from dataclasses import dataclass

from vgd_kernel.system.sqlite import Database


@dataclass(frozen=True, slots=True)
class PlacedCopy:
    """The last start of a replica.

    Attributes:
        epoch: The epoch of the start; a run with an older one is stale.
        worker: Its worker's card as JSON.
    """

    id: str
    deployment: str
    epoch: int
    worker: str


class CopyTable:
    """Reads and writes replicas; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> list[PlacedCopy]:
        """Return all replicas that were ever started, by ID."""
        rows = self._database.read("SELECT id, deployment, epoch, worker FROM copy ORDER BY id")
        return [PlacedCopy(*row) for row in rows]

    def place(self, *copies: PlacedCopy) -> None:
        """Record the replicas' workers before they are started.

        Nothing is written for a deployment that was removed meanwhile.
        """
        with self._database.transaction() as connection:
            connection.executemany(
                "INSERT INTO copy SELECT ?, name, ?, ? FROM deployment WHERE name = ? "
                "ON CONFLICT (id) DO UPDATE SET epoch = excluded.epoch, worker = excluded.worker",
                [(copy.id, copy.epoch, copy.worker, copy.deployment) for copy in copies],
            )
