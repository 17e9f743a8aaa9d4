"""Where the copies of deployments were started last, as rows."""

from __future__ import annotations

from dataclasses import dataclass

from vgd_kernel.system.sqlite import Database


@dataclass(frozen=True, slots=True)
class PlacedCopy:
    """The last start of a copy.

    Attributes:
        id: Of the copy.
        deployment: What it is a copy of.
        epoch: Of the start; a worker that runs an older one is stale.
        worker: JSON of the card of its worker.
    """

    id: str
    deployment: str
    epoch: int
    worker: str


class CopyTable:
    """Reads and writes copies; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> list[PlacedCopy]:
        """Return all copies that were ever started, by id."""
        rows = self._database.read("SELECT id, deployment, epoch, worker FROM copy ORDER BY id")
        return [PlacedCopy(*row) for row in rows]

    def place(self, *copies: PlacedCopy) -> None:
        """Write down where copies are about to be started, before they are.

        Nothing is written for a deployment that was removed meanwhile.
        """
        with self._database.transaction() as connection:
            connection.executemany(
                "INSERT INTO copy SELECT ?, name, ?, ? FROM deployment WHERE name = ? "
                "ON CONFLICT (id) DO UPDATE SET epoch = excluded.epoch, worker = excluded.worker",
                [(copy.id, copy.epoch, copy.worker, copy.deployment) for copy in copies],
            )
