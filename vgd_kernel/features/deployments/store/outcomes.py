"""The table of revision outcomes; `deployments.rollouts.outcomes` defines their JSON."""

from collections.abc import Iterable
from typing import NamedTuple

from vgd_kernel.system.sqlite import Database


class OutcomeRow(NamedTuple):
    """A revision with its outcome; ``body`` is empty if it predates the outcome table."""

    deployment: str
    number: int
    owner: str
    created: float
    body: str


class OutcomeTable:
    """Reads and writes outcomes; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def all(self) -> list[OutcomeRow]:
        """Return a row for every revision, oldest first."""
        rows = self._database.read(
            "SELECT deployment, number, owner, created, coalesce(body, '') FROM revision "
            "LEFT JOIN outcome USING (deployment, number) ORDER BY deployment, number"
        )
        return [OutcomeRow(*row) for row in rows]

    def put(self, bodies: Iterable[tuple[str, int, str]]) -> None:
        """Write outcomes by deployment and revision, skipping deployments that do not exist.

        An outcome may precede its revision, so that no revision ever lacks its rollout plan.
        """
        with self._database.transaction() as connection:
            connection.executemany(
                "INSERT OR REPLACE INTO outcome SELECT name, ?, ? FROM deployment WHERE name = ?",
                [(number, body, name) for name, number, body in bodies],
            )

    def seed_copy(self, copy: str, model: str) -> None:
        """Copy the stored contexts of the replica ``model`` to one that has not started yet.

        Names that start with a colon are not context stores
        (`vgd_kernel.engine.state.change_tracker`). They hold node states and messages, which both
        replicas would process.
        """
        with self._database.transaction() as connection:
            connection.execute(
                "INSERT OR IGNORE INTO copy SELECT ?, deployment, epoch, '' FROM copy WHERE id = ?",
                (copy, model),
            )
            connection.execute(
                "INSERT OR REPLACE INTO copy_state SELECT ?, store, scope, key, value "
                "FROM copy_state WHERE copy = ? AND substr(store, 1, 1) != ?",
                (copy, model, b":"),
            )

    def forget_copies(self, copies: Iterable[str]) -> None:
        """Delete replicas that will never run again, with their state."""
        with self._database.transaction() as connection:
            connection.executemany("DELETE FROM copy WHERE id = ?", [(id,) for id in copies])
