"""The dead-letter queues: fetches failed messages from workers, stores and resends them."""

from __future__ import annotations

import asyncio
import contextlib
from collections import defaultdict, deque
from collections.abc import Iterator, Mapping
from functools import partial
from itertools import compress
from typing import TYPE_CHECKING

from vgd_kernel.engine.state.acknowledgements import DEAD_LETTERS, PENDING, RECEIPTS
from vgd_kernel.engine.state.change_tracker import LOGS, STATES, Key
from vgd_kernel.engine.state.contexts import messages_in, questions_in
from vgd_kernel.engine.state.snapshot import HELD
from vgd_kernel.features.deployments.errors import DeploymentStateError, UnknownDeploymentError
from vgd_kernel.features.deployments.replicas import is_canary
from vgd_kernel.features.deployments.shifted_ids import shifted_ids
from vgd_kernel.features.deployments.table_chunks import read_state
from vgd_kernel.features.healing.failures import BATCH_SIZE
from vgd_kernel.features.healing.incidents import Json
from vgd_kernel.features.healing.monitor import ANSWER_LIMIT_S, ask_replica
from vgd_kernel.model.errors import FlowError, UnknownNodeError, VgdError
from vgd_kernel.model.registry import entry_name
from vgd_kernel.services.dead_letters import completed, dead_letter
from vgd_kernel.toolkit.llm.questions import QUESTION_KEY
from vgd_kernel.toolkit.runtime.buffering import group_in, loss_in, message_in

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.features.deployments.store.state import StateTable
    from vgd_kernel.features.healing.store import HealingTables


RECENT_KEYS = 10_000
"""The keys of this many stored messages are remembered, since a restart may offer them again."""

MAX_BATCHES = 10
"""Batches per replica and round. Monitoring waits meanwhile, and failures may never stop."""

MAX_SEQUENTIAL = 2
"""More replicas are first polled concurrently, because round trips would add up."""

RESEND_BATCH = 100
"""Resent messages that leave the queue together. Monitoring waits for one batch at most."""


class DeadLetterQueues:
    """The dead-letter queues of all deployments.

    Attributes:
        counts: How many messages wait, by deployment.
        usage: How full those queues are; from 1 on, they take no more.
    """

    def __init__(self, deployments: Deployments, tables: HealingTables, states: StateTable) -> None:
        self._deployments = deployments
        self._tables, self._states = tables, states
        self._searched: dict[str, tuple[int, bool]] = {}  # replicas that do not run
        self.counts: dict[str, int] = {}
        self.usage: dict[str, float] = {}
        self._fetches: dict[str, asyncio.Task[list[Json]]] = {}  # by replica
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._full: set[str] = set()
        self._shifts: dict[tuple[str, int, int], dict[str, str]] = {}  # between two revisions
        self._stored: deque[str] = deque(maxlen=RECENT_KEYS)
        deployments.controller.backlogs.dead_letters = self.add

    async def count(self) -> None:
        self._shifts.clear()  # a new deployment of the same name reuses the numbers
        self.counts = await asyncio.to_thread(self._tables.counts)
        self.usage = await asyncio.to_thread(self._tables.usage)

    def _is_full(self, flow: str) -> bool:
        return self.usage.get(flow, 0) >= 1

    async def disable(self, flow: str) -> None:
        """Let a deployment's replicas drop failed messages, until `collect` is called again."""

        async def notify(copy: str) -> None:
            ask = partial(ask_replica, self._deployments, copy)
            with contextlib.suppress(VgdError, TimeoutError):  # the next round repeats it
                async with asyncio.timeout(ANSWER_LIMIT_S):
                    await ask("heal.letters", stored=[], most=0, may_drop=True)

        await asyncio.gather(*map(notify, filter(self._is_due, self._copies(flow))))

    async def collect(self, flow: str, *, is_periodic: bool = False) -> None:
        """Store the dead letters of a deployment's running replicas, which then forget them.

        Raises:
            sqlite3.Error: The store cannot be written; the messages wait for the next call.
        """
        async with self._locks[flow]:
            copies = [id for id in self._copies(flow) if not is_periodic or self._is_due(id)]
            if len(copies) > MAX_SEQUENTIAL and not self._is_full(flow):
                answers = await asyncio.gather(*map(self._may_have_letters, copies))
                copies = list(compress(copies, answers))
            for copy in copies:
                stored: list[str] = []
                for _ in range(MAX_BATCHES):
                    room = 0 if self._is_full(flow) else BATCH_SIZE
                    if not (letters := await self._fetch(copy, stored, room)):
                        break
                    stored = [letter.get("key", "") for letter in letters]
                    await asyncio.to_thread(self._store, flow, copy, letters)
                    await self.count()
                else:
                    await self._fetch(copy, stored, 0)  # confirms the last batch
            await self._collect_leftovers(flow)
            self._warn_if_full(flow)

    def _store(self, flow: str, copy: str, letters: list[Json]) -> None:
        """Store dead letters, skipping duplicates that a restart restored from a checkpoint."""
        known, keys = set(self._stored), [letter.pop("key", "") for letter in letters]
        new = [letter for letter, key in zip(letters, keys, strict=True) if key not in known]
        self._tables.add_messages(flow, [completed(each) | {"copy": copy} for each in new])
        self._stored.extend(filter(None, keys))

    async def _may_have_letters(self, copy: str) -> bool:
        """Ask for a replica's first dead letter, and leave the answer for `_fetch`."""
        request = self._request(copy, [], 1)
        await asyncio.wait([request], timeout=ANSWER_LIMIT_S)
        if request.done() and not request.result():
            del self._fetches[copy]
        return request.done() and bool(request.result())

    def _is_due(self, id: str) -> bool:
        controller = self._deployments.controller
        copy = controller.machine.copy(id)
        link = controller.links.get(copy.address) if copy else None
        is_quiet = controller.is_quiet(id)
        return link is None or link.take_turn(f"dead letters of {id}", is_quiet=is_quiet)

    async def _collect_leftovers(self, flow: str) -> None:
        """Take the dead letters of stopped replicas, and all messages of removed ones."""
        controller = self._deployments.controller
        item = controller.machine.items.get(flow)
        if not item:
            return
        for copy in tuple(item.copies.values()):
            is_removed = copy.part is None
            if copy.phase not in ("stopped", "failed"):
                self._searched.pop(copy.id, None)
                continue
            if self._searched.get(copy.id) == (mark := (copy.epoch, is_removed)):
                continue
            await controller.settled(copy.id)
            logs = await asyncio.to_thread(self._states.read, copy.id, LOGS)
            values = {
                key: data
                for key, data in logs.items()
                if key[1] == DEAD_LETTERS or (is_removed and key[1] != RECEIPTS)
            }
            if is_removed:
                states = await asyncio.to_thread(self._states.read, copy.id, STATES)
                values |= {k: v for k, v in states.items() if k[2].startswith((QUESTION_KEY, HELD))}
            if letters := await asyncio.to_thread(list, dead_letters_in(values)):
                if is_canary(copy.id):  # the state of other replicas has the newest revision's IDs
                    letters = [{"revision": copy.runs or None} | each for each in letters]
                await asyncio.to_thread(self._store, flow, copy.id, letters)
                await asyncio.to_thread(self._states.delete, copy.id, values)
                await self.count()
                self._deployments.journal(flow).note(
                    f'{len(letters):,} messages from replica "{copy.id}", which is no longer '
                    "running, are in the dead-letter queue.",
                    level="warn",
                )
            self._searched[copy.id] = mark

    async def _fetch(self, copy: str, stored: list[str], room: int) -> list[Json]:
        """Return a replica's next dead letters. A slow answer is left for the next round."""
        request = self._request(copy, stored, room)
        await asyncio.wait([request], timeout=ANSWER_LIMIT_S)
        return self._fetches.pop(copy).result() if request.done() else []

    def _request(self, copy: str, stored: list[str], room: int) -> asyncio.Task[list[Json]]:
        async def request() -> list[Json]:
            ask = partial(ask_replica, self._deployments, copy)
            try:
                return list(await ask("heal.letters", stored=stored, most=room))
            except VgdError:  # it has ended
                return []

        if copy not in self._fetches:
            self._fetches[copy] = asyncio.create_task(request())
        return self._fetches[copy]

    def _warn_if_full(self, flow: str) -> None:
        if not self._is_full(flow):
            self._full.discard(flow)
        elif flow not in self._full:
            self._full.add(flow)
            self._deployments.journal(flow).note(
                f"The dead-letter queue is full ({self.counts[flow]:,} messages). Further "
                "failed messages wait on the workers, which then hold back their sources. Resend "
                "or drop some.",
                level="warn",
            )

    async def add(self, flow: str, messages: list[Json]) -> bool:
        """Store the messages of a backlog whose wire is gone; False if the queue is full.

        Raises:
            sqlite3.Error: The store cannot be written.
        """
        async with self._locks[flow]:
            if self._is_full(flow):
                return False
            await asyncio.to_thread(self._tables.add_messages, flow, messages)
            await self.count()
        return True

    def _copies(self, flow: str) -> list[str]:
        item = self._deployments.controller.machine.items.get(flow)
        return [copy.id for copy in item.wanted() if copy.phase == "running"] if item else []

    async def _id_in(self, revision: int, row: Json, key: str) -> str:
        """Return the ID that a letter's ``node`` or ``author`` has in another revision."""
        flow, before = row["flow"], row.get("revision")
        if before is None:  # no running replica has made it, or an older version has
            before = await asyncio.to_thread(self._tables.revision_at, flow, row["time"])
            row["revision"] = before
        if not (before and revision) or before == revision:
            return str(row[key])
        if (shifted := self._shifts.get((flow, before, revision))) is None:
            old, new = [await self._deployments.revision(flow, n) for n in (before, revision)]
            shifted = await asyncio.to_thread(shifted_ids, old.flow, new.flow)
            self._shifts[flow, before, revision] = shifted
        return str(shifted.get(row[key], row[key]))

    async def messages(self, flow: str) -> list[Json]:
        """Return the oldest messages in a deployment's dead-letter queue, up to a page.

        Raises:
            UnknownDeploymentError: There is none.
        """
        revision = self._deployments.describe(flow)["revision"]
        entries = (await self._deployments.revision(flow, revision)).flow
        names = {entry["id"]: str(entry.get("name") or "") for entry in entries}
        labels = {entry["id"]: entry_name(entry) for entry in entries}
        shown = ("id", "flow", "time", "reason", "msg", "is_whole")
        rows = await asyncio.to_thread(self._tables.messages, flow)
        for row in rows:
            row["author"] = await self._id_in(revision, row, "author")
        return [
            {key: row[key] for key in shown}
            | {"node": row["author"], "node_name": names.get(row["author"]) or row["author"]}
            | {"node_label": labels.get(row["author"], row["author"])}
            for row in rows
        ]

    async def send(self, flow: str, id: int, fixed: Json | None = None, *, node: str = "") -> str:
        """Resend a message, remove it from the queue, and return the receiving node's id.

        ``fixed`` replaces the message, and ``node`` (an id or name) its receiver.

        Raises:
            UnknownDeploymentError: There is no such deployment or message.
            UnknownNodeError: Its node is gone.
            DeploymentStateError: The deployment is not running.
            FlowError: Only a preview of it was stored, or the replacement cannot be read.
        """
        async with self._locks[flow]:
            row = await self._row(flow, id)
            if fixed is None and not row["is_whole"]:
                raise FlowError(
                    f"Only a preview of message {id} was stored, because it is too large or not "
                    "plain data. Send a corrected message instead, or drop it."
                )
            if node:
                node = await self._deployments.node_id(flow, node)
                row |= {"node": node, "author": node, "revision": 0}
            author = await self._deliver(row, row["msg"] if fixed is None else fixed)
            await self._remove(id)
        return author

    async def send_all(self, flow: str, node: str = "") -> Json:
        """Resend the messages that failed at a node (an ID or name), or at any, oldest first.

        Returns the numbers of messages that were ``resent``, and that were ``skipped`` because
        only a preview was stored or their node is not running.

        Raises:
            UnknownDeploymentError: There is no such deployment.
            UnknownNodeError: There is no such node.
            DeploymentStateError: The deployment is not running.
        """
        revision = self._deployments.describe(flow)["revision"]
        await self.collect(flow)
        last = max(await asyncio.to_thread(self._tables.message_ids, flow), default=0)
        # The document has neither removed nodes nor those of subflow instances.
        if node and not await asyncio.to_thread(self._tables.has_author, flow, node):
            node = await self._deployments.node_id(flow, node)
        resent = skipped = next_id = 0
        while page := await asyncio.to_thread(self._tables.messages, flow, next_id, last):
            rows = [row for row in page if node in ("", await self._id_in(revision, row, "author"))]
            for first in range(0, len(rows), RESEND_BATCH):
                resent += await self._send_batch(flow, rows[first : first + RESEND_BATCH])
            remaining = await self._remaining(flow, page)
            skipped += sum(row["id"] in remaining for row in rows)
            next_id = page[-1]["id"] + 1
        return {"resent": resent, "skipped": skipped}

    async def _remaining(self, flow: str, rows: list[Json]) -> set[int]:
        first, last = rows[0]["id"], rows[-1]["id"]
        return await asyncio.to_thread(self._tables.message_ids, flow, first, last)

    async def _send_batch(self, flow: str, rows: list[Json]) -> int:
        """Resend and remove the messages that nobody has taken meanwhile; return their number."""
        async with self._locks[flow]:
            remaining = await self._remaining(flow, rows)
            sent = []
            try:
                for row in rows:
                    if row["is_whole"] and row["id"] in remaining:
                        with contextlib.suppress(UnknownNodeError):
                            await self._deliver(row, row["msg"])
                            sent.append(row["id"])
            finally:
                await self._remove(*sent)
        return len(sent)

    async def _deliver(self, row: Json, msg: Json) -> str:
        """Send to the replica that failed, or another one with the node; return its author's ID."""
        flow = row["flow"]
        copies = sorted(self._copies(flow), key=lambda copy: copy != row["copy"])
        if not copies:
            raise DeploymentStateError(f'"{flow}" is not running. Start it first.')
        replicas = self._deployments.controller.machine.items[flow].copies
        for copy, revision in [(id, replicas[id].runs) for id in copies]:
            node = await self._id_in(revision, row, "node")
            if await ask_replica(self._deployments, copy, "heal.send", node=node, msg=msg):
                return await self._id_in(revision, row, "author")
        raise UnknownNodeError(
            f'Node "{row["node"]}" is no longer running. Choose another node for the message.'
        )

    async def drop(self, flow: str, id: int) -> None:
        """Delete a message from the queue.

        Raises:
            UnknownDeploymentError: There is no such deployment or message.
        """
        async with self._locks[flow]:
            await self._row(flow, id)
            await self._remove(id)

    async def _remove(self, *ids: int) -> None:
        await asyncio.to_thread(self._tables.remove_messages, ids)
        await self.count()

    async def _row(self, flow: str, id: int) -> Json:
        self._deployments.describe(flow)
        rows = await asyncio.to_thread(self._tables.messages, flow, id, id) if id < 2**63 else []
        if not rows:
            raise UnknownDeploymentError(
                f'"{flow}" has no message {id} in its dead-letter queue. It may already have been '
                "resent or dropped."
            )
        return rows[0]


REASON = "The replica that held the message was removed by a deploy, a rollout or scaling."


def dead_letters_in(values: Mapping[Key, bytes]) -> Iterator[Json]:
    """Yield a dead letter for each message in the logs and states of a stopped replica."""
    saved = read_state(values) or {}
    for node, state in saved.get("states", {}).items():
        asked = (record["msg"] for record in questions_in(state))
        for waiting in (*asked, *messages_in(state.get(HELD, ()))):
            yield dead_letter(node, node, REASON, waiting)
    for name, pieces in saved.get("logs", {}).items():
        for piece in pieces:
            if loss := loss_in(piece):
                node = piece.get("node", name)
                yield dead_letter(node, node, loss, {}) | {"is_whole": False}
            elif name == DEAD_LETTERS:
                yield piece
            elif (msg := message_in(piece) or group_in(piece)) is not None:
                node = piece["node"] if name == PENDING else name
                yield dead_letter(node, node, REASON, msg)
