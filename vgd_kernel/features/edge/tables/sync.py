"""Peer-to-peer table sync: workers pull changes to shared tables from each other.

Every second, each worker polls a few peers in turn. It also serves the rows it has merged, so
changes travel through intermediate workers. The mesh admits only workers with certificates from the
same authority. No server is involved.
"""

import asyncio
import logging
import sqlite3
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from typing import Any, Literal, Protocol

from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.system.tasks import TaskSet

TOPIC = "tables"

ROUND_S = 1.0

PEERS_PER_ROUND = 4
"""Peers polled per round: this many that share a table, and this many others."""

SKEW_LIMIT_S = 60.0
"""Larger clock skew is reported, because the faster clock wins concurrent writes."""

Json = dict[str, Any]
Ask = Callable[[str, Json], Awaitable[Json]]

logger = logging.getLogger(__name__)


def progress(tables: TableFile) -> Json:
    """Return the file ID and the number of the last change for each table. Blocks."""
    if not tables.schemas():
        return {}
    with tables.replica() as replica:
        return {name: [replica.id, replica.last_change(name)] for name in replica.schemas}


def cursors_for(tables: TableFile, peer: str, only: Collection[str] | None = None) -> Json:
    """Return the request for a peer: each table's key and this worker's cursor. Blocks."""
    with tables.replica() as replica:
        return {
            name: [schema.key_text, *replica.cursor(peer, name)]
            for name, schema in replica.schemas.items()
            if only is None or name in only
        }


def answer(tables: TableFile, cursors: Mapping[str, Any], max_characters: int = 0) -> Json:
    """Return the changes that a peer requested, stopping at the first table with any. Blocks."""
    changes: Json = {}
    keys = {name: schema.key_text for name, schema in tables.schemas().items() if name in cursors}
    has_more = False
    for name in [name for name, key in keys.items() if key == cursors[name][0]]:
        with tables.replica() as replica:
            _, file, after = cursors[name]
            changes[name] = replica.changes(name, file, after, max_characters)
        if has_more := bool(changes[name]["rows"]):
            break
    return {"keys": keys, "changes": changes, "has_more": has_more, "time_s": tables.clock()}


def merge_response(tables: TableFile, peer: str, response: Mapping[str, Any]) -> None:
    """Merge a peer's response. Blocks."""
    with tables.replica() as replica:
        for name, changes in response["changes"].items():
            replica.merge(name, changes["rows"])
            replica.advance(peer, name, changes["file"], changes["seq"])


class TableSync:
    """A worker's loop that polls its peers for changes.

    Attributes:
        progress: The `progress` of its tables in the last round.
    """

    def __init__(self, tables: TableFile, peers: Callable[[], Collection[str]], ask: Ask) -> None:
        """``peers`` lists the live workers, and ``ask`` sends a request to one."""
        self.progress: Json = {}
        self._tables = tables
        self._peers = peers
        self._ask = ask
        self._sharing: set[str] = set()
        self._busy: set[str] = set()
        self._last_round: dict[str, int] = {}
        self._problems: dict[str, list[str]] = {}

    def problems(self) -> list[str]:
        """Return warnings about tables that cannot converge and about clock skew."""
        return [self._tables.damage, *(t for texts in self._problems.values() for t in texts)]

    async def run(self) -> None:
        """Poll until canceled. An unresponsive peer does not delay the others."""
        tasks, number = TaskSet("synchronisation of tables"), 0
        try:
            while True:
                number += 1
                if await self._has_tables():
                    for peer in self._next_peers():
                        self._last_round[peer] = number
                        self._busy.add(peer)
                        tasks.spawn(self.pull(peer))
                await asyncio.sleep(ROUND_S)
        finally:
            await tasks.close()

    async def _has_tables(self) -> bool:
        try:
            self.progress = await asyncio.to_thread(progress, self._tables)
        except VgdError as error:
            self._note("", [f"Cannot read the tables: {error}"])
            return False
        self._note("", [])
        return bool(self.progress)

    def _next_peers(self) -> list[str]:
        waiting = sorted(set(self._peers()) - self._busy, key=lambda p: self._last_round.get(p, 0))
        sharing = [peer for peer in waiting if peer in self._sharing]
        others = [peer for peer in waiting if peer not in self._sharing]
        return sharing[:PEERS_PER_ROUND] + others[:PEERS_PER_ROUND]

    async def pull(self, peer: str) -> None:
        """Merge all of a peer's new changes."""
        try:
            has_more = True
            while has_more:
                cursors = await asyncio.to_thread(cursors_for, self._tables, peer)
                before_s = self._tables.clock()
                response = await self._ask(peer, cursors)
                problems = problems_of(peer, cursors, response, before_s, self._tables.clock())
                await asyncio.to_thread(merge_response, self._tables, peer, response)
                (self._sharing.add if response["changes"] else self._sharing.discard)(peer)
                self._note(peer, problems)
                has_more = response["has_more"]
        except PeerError as error:
            logger.debug("Cannot fetch the tables of %s: %s", peer, error)
        except (VgdError, sqlite3.Error, ValueError, TypeError, LookupError) as error:
            self._note(peer, [f"Cannot merge the tables of {peer}: {error}"])
        finally:
            self._busy.discard(peer)

    def _note(self, peer: str, problems: list[str]) -> None:
        for text in problems:
            if text not in self._problems.get(peer, ()):
                logger.warning("%s", text)
        self._problems[peer] = problems


def problems_of(
    peer: str, cursors: Json, response: Json, before_s: float, after_s: float
) -> list[str]:
    """Return warnings about a peer's mismatched keys and clock skew."""
    problems = [
        (
            f"Table {name} has the key ({key}) on {peer} but ({cursors[name][0]}) here, so they "
            "are not merged. Rename one of them."
        )
        for name, key in response["keys"].items()
        if key != cursors[name][0]
    ]
    ahead_s = response["time_s"] - min(max(response["time_s"], before_s), after_s)
    if response["changes"] and abs(ahead_s) > SKEW_LIMIT_S:
        problems.append(
            f"The clock of {peer} is {abs(ahead_s) / 60:,.0f} min "
            f"{'ahead of' if ahead_s > 0 else 'behind'} this machine's. Tables still converge, "
            "but the faster clock wins conflicting writes. Synchronize the clocks."
        )
    return problems


class Peers(Protocol):
    """The part of the deployments feature's ``Mesh`` through which workers exchange changes."""

    def members(self, role: Literal["worker"]) -> Sequence[Any]: ...

    def handle(
        self, topic: str, answer: Callable[..., Awaitable[Any]], *, roles: list[Literal["worker"]]
    ) -> None: ...

    async def request(self, member: str, topic: str, body: Any) -> Any: ...


def share_tables(tables: TableFile, mesh: Peers | None) -> TableSync:
    """Start serving other workers' requests, and return the loop that polls them."""

    async def reply(_: object, cursors: Any) -> Any:
        return await asyncio.to_thread(answer, tables, cursors)

    async def ask(peer: str, cursors: Json) -> Any:
        assert mesh is not None, "only a mesh has peers"
        return await mesh.request(peer, TOPIC, cursors)

    if mesh is None:
        return TableSync(tables, list, ask)
    mesh.handle(TOPIC, reply, roles=["worker"])
    return TableSync(tables, lambda: [member.name for member in mesh.members("worker")], ask)
