"""Syncs tables through the server for devices that dial out, which the mesh cannot reach.

A worker's heartbeat reports the position of each table, and rows move only when one side has
changed. The work therefore grows with the number of devices, and an idle link has no extra traffic.
"""

import asyncio
import logging
import math
import sqlite3
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.edge.table_model import Schema
from vgd_kernel.features.edge.tables import sync
from vgd_kernel.features.edge.tables.table_file import TableFile
from vgd_kernel.model.errors import VgdError, WorkerLostError

PAGE_CHARACTERS = 100_000
"""Size of the rows in one request. It delays a heartbeat by 7 s at 128 kbit/s."""

Json = dict[str, Any]
Request = Callable[..., Awaitable[Any]]
"""Calls `serve_relay` on a worker with its keyword arguments."""

logger = logging.getLogger(__name__)


def serve_relay(tables: TableFile, request: Mapping[str, Any]) -> Json:
    """Merge the server's rows, and return this worker's rows and next cursors. Blocks."""
    if "asked" not in request:
        return {
            name: [", ".join(map(": ".join, schema.columns.items())), ", ".join(schema.key)]
            for name, schema in tables.schemas().items()
        }
    peer, cursors = request["peer"], request["asked"]
    sync.merge_response(tables, peer, request["answered"])
    return {
        "answered": _page(tables, cursors),
        "asked": sync.cursors_for(tables, peer, cursors),
    }


def _page(tables: TableFile, cursors: Json) -> Json:
    """Return a `sync.answer` with rows from every table, so that a busy one starves no other."""
    page = sync.answer(tables, {})
    for name, cursor in cursors.items():
        response = sync.answer(tables, {name: cursor}, PAGE_CHARACTERS // len(cursors))
        page["keys"] |= response["keys"]
        page["changes"] |= response["changes"]
    return page | {"has_more": any(each["has_more"] for each in page["changes"].values())}


@dataclass(slots=True)
class _Partner:
    merged: object = None  # the progress of both sides before the last complete exchange
    is_busy: bool = False
    problems: list[str] = field(default_factory=list)
    unmerged: Collection[str] = ()  # the tables that they concern


class TableRelay:
    """The server's side of the relay. All calls must be on one event loop."""

    def __init__(self, tables: TableFile) -> None:
        self._tables = tables
        self._partners: defaultdict[str, _Partner] = defaultdict(_Partner)
        self._holders: defaultdict[str, set[str]] = defaultdict(set)  # workers, by table
        self._on_devices: set[str] = set()
        self._progress: Json = {}
        self._read_s = -math.inf

    def problems(self, worker: str, names: Collection[str]) -> list[str]:
        """Return the problems that prevent these tables of a worker from converging."""
        partner = self._partners.get(worker)
        return partner.problems if partner and any(n in partner.unmerged for n in names) else []

    async def hear(self, worker: str, progress: Json, request: Request, *, is_device: bool) -> None:
        """Exchange rows with a worker if its `sync.progress` or the server's has changed."""
        for name in progress:
            self._holders[name].add(worker)
        if is_device:
            self._on_devices.update(progress)
        partner = self._partners[worker]
        if partner.is_busy or self._on_devices.isdisjoint(progress):
            return
        partner.is_busy, problems = True, partner.problems
        try:
            local = await self._own_progress()
            shared = {
                name: (mark, local.get(name))
                for name, mark in progress.items()
                if self._is_shared(name, mark[0], local)
            }
            if shared != partner.merged:
                problems = await self._exchange(worker, list(shared), request) if shared else []
                partner.merged = shared
        except WorkerLostError as error:
            logger.debug("Cannot fetch the tables of %s: %s", worker, error)
        except (VgdError, sqlite3.Error, ValueError, TypeError, LookupError) as error:
            partner.merged, problems = None, [f"Cannot merge the tables of {worker}: {error}"]
            partner.unmerged = list(progress)
        finally:
            partner.is_busy = False
        for text in set(problems) - set(partner.problems):
            logger.warning("%s", text)
        partner.problems = problems

    def _is_shared(self, name: str, file: str, local: Json) -> bool:
        if name not in self._on_devices:
            return False
        if name in local:
            return bool(local[name][0] != file)  # the built-in workers use this very file
        return len(self._holders[name]) > 1

    async def _own_progress(self) -> Json:
        if time.monotonic() - self._read_s >= sync.ROUND_S:
            self._progress = await asyncio.to_thread(sync.progress, self._tables)
            self._read_s = time.monotonic()
        return self._progress

    async def _exchange(self, worker: str, names: list[str], request: Request) -> list[str]:
        tables = self._tables
        if new := [name for name in names if name not in self._progress]:
            forms = await request()
            await asyncio.to_thread(self._adopt, [Schema.parse(n, *forms[n]) for n in new])
            self._read_s = -math.inf
        peer = f"server {(await self._own_progress())[names[0]][0]}"  # each has its own file
        local: Json = {"changes": {}}
        is_last = False
        while True:
            cursors = await asyncio.to_thread(sync.cursors_for, tables, worker, names)
            before_s = tables.clock()
            reply = await request(peer=peer, asked=cursors, answered=local)
            remote = reply["answered"]
            problems = sync.problems_of(worker, cursors, remote, before_s, tables.clock())
            self._partners[worker].unmerged = set(names) - remote["changes"].keys()
            await asyncio.to_thread(sync.merge_response, tables, worker, remote)
            if is_last:  # what was written meanwhile waits for the next heartbeat
                return problems
            worker_cursors = {name: reply["asked"][name] for name in names}
            local = await asyncio.to_thread(_page, tables, worker_cursors)
            is_last = not (remote["has_more"] or local["has_more"])
            if is_last and not any(page["rows"] for page in local["changes"].values()):
                return problems

    def _adopt(self, schemas: list[Schema]) -> None:
        with self._tables.replica() as replica:
            for schema in schemas:
                if schema.name not in replica.schemas:
                    replica.declare(schema)

    def close(self) -> None:
        self._tables.close()
