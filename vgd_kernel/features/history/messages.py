"""Fetches a deployment's recorded messages from its replicas, then merges and stores them."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import hashlib
import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED
from vgd_kernel.features.jobs.run_history.graph import Graph, storable
from vgd_kernel.features.jobs.run_history.stored import StoredRun, value_names
from vgd_kernel.features.jobs.run_history.values import HistoryError
from vgd_kernel.model.document.history_limits import HistoryLimits, history_limits
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.registry import installed
from vgd_kernel.system.sqlite import Database
from vgd_kernel.system.tasks import cancel_and_wait, every

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments


Json = dict[str, Any]

COLLECT_EVERY_S = 5.0
ANSWER_LIMIT_S = 10.0

_PARTIAL = (
    "The flow was too busy to record every message, so nodes that this one passed may be missing."
)


class MessageHistoryTable:
    """The table of recorded messages of deployments.

    Reads and writes recorded messages; every method is one transaction.
    """

    def __init__(self, database: Database) -> None:
        self._database = database

    def summaries(self, deployment: str) -> list[Json]:
        """Return the summary of each message with its ``id``, newest first."""
        rows = self._database.read(
            "SELECT id, summary FROM message_history WHERE deployment = ? ORDER BY started DESC",
            (deployment,),
        )
        return [{"id": id, **json.loads(summary)} for id, summary in rows]

    def get(self, deployment: str, id: str) -> Json | None:
        """Return the ``index`` and the ``values`` of a message, or None."""
        rows = self._database.read(
            "SELECT body FROM message_history WHERE deployment = ? AND id = ?", (deployment, id)
        )
        return json.loads(rows[0][0]) if rows else None

    def put(
        self, deployment: str, messages: Iterable[tuple[str, Json, Json]], limits: HistoryLimits
    ) -> None:
        """Add or replace messages, each as id, summary and body; drop those beyond the limits."""
        with self._database.transaction(local=True) as connection:
            for id, summary, body in messages:
                text, is_failed = json.dumps(body), summary["state"] == "failed"
                connection.execute(
                    "INSERT OR REPLACE INTO message_history "
                    "SELECT name, ?, ?, ?, ?, ?, ? FROM deployment WHERE name = ?",
                    (
                        id, summary["started"], is_failed, len(text), json.dumps(summary), text,
                        deployment,
                    ),
                )  # fmt: skip
            rows = connection.execute(
                "SELECT id, is_failed, bytes FROM message_history WHERE deployment = ? "
                "ORDER BY is_failed DESC, started DESC",
                (deployment,),
            ).fetchall()
            counts, size, expired = Counter[int](), 0, []
            for id, is_failed, own_size in rows:
                counts[is_failed] += 1
                fits = counts[is_failed] <= limits.runs and size + own_size <= limits.max_mb * 1e6
                if fits and limits.enabled:
                    size += own_size
                else:
                    expired.append((deployment, id))
            connection.executemany(
                "DELETE FROM message_history WHERE deployment = ? AND id = ?", expired
            )


class MessageHistory:
    def __init__(self, deployments: Deployments, table: MessageHistoryTable) -> None:
        self._deployments, self._table = deployments, table
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._limits: dict[str, tuple[object, HistoryLimits]] = {}
        self._task: asyncio.Task[None] | None = None

    def start(self) -> None:
        """Collect from all replicas regularly."""
        failure = "The history of the deployments could not be collected."
        self._task = asyncio.create_task(
            every(COLLECT_EVERY_S, self._collect_all, log_failure=failure)
        )

    async def close(self) -> None:
        await cancel_and_wait(self._task)

    async def _collect_all(self) -> None:
        names = list(self._deployments.controller.machine.items)
        for name in self._limits.keys() - set(names):
            del self._limits[name]
        for start in range(0, len(names), 16):
            batch = names[start : start + 16]
            await asyncio.gather(*(self._collect(name, is_periodic=True) for name in batch))

    async def _collect(self, name: str, *, is_periodic: bool = False) -> None:
        async with self._locks[name]:
            item = self._deployments.controller.machine.items.get(name)
            copies = [copy for copy in item.wanted() if copy.phase == "running"] if item else []
            copies = list(filter(self._is_due, copies)) if is_periodic else copies
            answers = await asyncio.gather(*(self._ask(copy, "history.take") for copy in copies))
            if name in self._limits and any(copy.device for copy in copies):
                answers = _newest(answers, self._limits[name][1].runs)
            parts = [part for answer in answers for part in answer]
            if parts and len(copies) > 1:
                lookups = _lookups(copies, answers)
                others = (self._ask(copy, "history.find", ids=ids) for copy, ids in lookups if ids)
                parts += [part for answer in await asyncio.gather(*others) for part in answer]
            with contextlib.suppress(VgdError):  # it was removed meanwhile, or the disk is full
                limits, is_new = await self._limits_of(name)
                if parts or (is_new and limits != HistoryLimits()):
                    await asyncio.to_thread(self._store, name, parts, limits)

    def _is_due(self, copy: Any) -> bool:
        controller = self._deployments.controller
        link, is_quiet = controller.links.get(copy.address), controller.is_quiet(copy.id)
        if link is None or (link.card.uplink and link.card.uplink != METERED):
            return link is not None
        return link.take_turn(f"history of {copy.id}", is_quiet=is_quiet)

    async def _limits_of(self, name: str) -> tuple[HistoryLimits, bool]:
        item = self._deployments.controller.machine.items.get(name)
        mark = id(item), [copy.epoch for copy in item.wanted()] if item else []
        is_new = name not in self._limits or self._limits[name][0] != mark
        if is_new:
            number = self._deployments.describe(name)["revision"]
            flow = (await self._deployments.revision(name, number)).flow
            self._limits[name] = mark, history_limits(flow)
        return self._limits[name][1], is_new

    async def _ask(self, copy: Any, question: str, **args: Any) -> list[Json]:
        link = self._deployments.controller.links.get(copy.address)
        # the replica has ended or is busy
        with contextlib.suppress(VgdError, TimeoutError):
            async with asyncio.timeout(ANSWER_LIMIT_S):
                if link is not None:
                    return list(
                        await link.request("ask", name=copy.id, question=question, args=args)
                    )
        return []

    def _store(self, name: str, parts: list[Json], limits: HistoryLimits) -> None:
        bodies: dict[str, Json] = {}
        for part in parts:
            id = _storage_id(part["id"])
            bodies[id] = _joined(bodies.get(id) or self._table.get(name, id), part)
        rows = [
            (id, _opened(body, []).summary() | {"name": name}, body) for id, body in bodies.items()
        ]
        self._table.put(name, rows, limits)

    async def entries(self, name: str) -> list[Json]:
        """Return the summaries of a deployment's messages, newest first.

        Raises:
            UnknownDeploymentError: There is no such deployment.
        """
        self._deployments.describe(name)
        await self._collect(name)
        return await asyncio.to_thread(self._table.summaries, name)

    async def open(self, name: str, id: str) -> StoredRun:
        """Return one message, with the revision that handled it.

        Raises:
            VgdError: There is no such deployment, or the message or its revision is not kept.
        """
        self._deployments.describe(name)
        body = await asyncio.to_thread(self._table.get, name, id)
        if body is None:
            raise HistoryError(f'The history of "{name}" no longer has the message {id}.')
        revision = await self._deployments.revision(name, body["index"]["revision"])
        flow = await asyncio.to_thread(storable, revision.flow, installed())
        index, known = body["index"], Graph(flow, installed()).nodes
        index["nodes"] = {id: node for id, node in index["nodes"].items() if id in known}
        index |= {"name": name, "note": "" if index["is_complete"] else _PARTIAL}
        return _opened(body, flow)


def _newest(answers: list[list[Json]], count: int) -> list[list[Json]]:
    """Drop the successful messages that would expire immediately; a fleet sends hundreds."""
    parts = sorted((p for answer in answers for p in answer), key=lambda p: -p["index"]["started"])
    failed = {part["id"] for part in parts if part["index"]["state"] == "failed"}
    others = dict.fromkeys(part["id"] for part in parts if part["id"] not in failed)
    ids = failed.union(list(others)[:count])
    return [[part for part in answer if part["id"] in ids] for answer in answers]


def _lookups(copies: list[Any], answers: list[list[Json]]) -> Iterator[tuple[Any, list[str]]]:
    """Yield each replica with the message IDs to look up there; no message visits two devices."""
    ids: defaultdict[str, set[str]] = defaultdict(set)
    for copy, parts in zip(copies, answers, strict=True):
        ids[copy.device].update(part["id"] for part in parts)
    of_devices = set[str]().union(*(own for device, own in ids.items() if device))
    central, replicas = ids[""] - of_devices, Counter(copy.device for copy in copies)
    for copy in copies:
        own = ids[copy.device] if replicas[copy.device] > 1 else set()
        yield copy, sorted(central | (own if copy.device else of_devices))


def _storage_id(msgid: str) -> str:
    """Return the id under which a message is stored; a flow may set any ``_msgid``."""
    is_plain = re.fullmatch(r"[\w-]{1,64}", msgid, re.ASCII)
    return msgid if is_plain else hashlib.sha256(msgid.encode(errors="replace")).hexdigest()[:16]


def _joined(old: Json | None, part: Json) -> Json:
    """Return a message's stored body with one replica's part added."""
    index = part["index"]
    if old is None or old["index"]["revision"] != index["revision"]:
        return {"index": index, "values": part["values"]}
    nodes = old["index"]["nodes"] | index["nodes"]
    has_failed = any(node["state"] == "failed" for node in nodes.values())
    used = {name for node in nodes.values() for name in value_names(node)}
    facts = {
        "nodes": nodes,
        "state": "failed" if has_failed else "succeeded",
        "started": min(old["index"]["started"], index["started"]),
        "finished": max(old["index"]["finished"], index["finished"]),
        "is_complete": old["index"]["is_complete"] and index["is_complete"],
    }
    values = {k: v for k, v in (old["values"] | part["values"]).items() if k in used}
    return {"index": index | facts, "values": values}


def _opened(body: Json, flow: list[Json]) -> StoredRun:
    values = body["values"]
    return StoredRun(body["index"] | {"flow": flow}, lambda name: base64.b64decode(values[name]))
