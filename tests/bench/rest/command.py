"""Fifty people ask the process of jobs and deployments that ``vgd serve`` keeps: rate and p99."""

from __future__ import annotations

import asyncio
import itertools
import statistics
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import aiohttp
from engine.flows import scale_of
from figures import Measure, Row, middle_of

from vgd_kernel.services.client import Client
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer
from vgd_kernel.services.server_discovery import ServerPlace

USERS = 50

QUESTIONS = ("jobs", "deployments", "me", "runs?from=0&to=1")
"""What a panel asks again and again, in turn."""


def rest_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The REST API.

    Fifty clients request jobs, deployments, runs and their own identity from a server with 20 jobs.
    Each sample has 10,000 requests, all of which must succeed.
    """
    scale = scale_of(quick=quick)
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        Path(folder, "none.flow.json").write_text('[{"id": "t", "type": "tab"}]', "utf-8")
        server = HeadlessServer(HeadlessConfig(folder))
        try:
            with Client(server.place.url, server.place.token) as client:
                for number in range(20):
                    client.create_job("none.flow.json", name=f"job {number}")
            asyncio.run(_ask(server.place, scale // 1000))
            found = [asyncio.run(_ask(server.place, scale // 100)) for _ in range(repetitions)]
        finally:
            server.close()
    yield middle_of("rest-50-users", "requests/s", [len(taken) / all_s for taken, all_s in found])
    cuts = [1e3 * statistics.quantiles(taken, n=100)[98] for taken, _ in found]
    yield middle_of("rest-50-users-p99", "ms", cuts)


async def _ask(place: ServerPlace, count: int) -> tuple[list[float], float]:
    """Return the seconds that each of some answers took, and all together."""
    taken: list[float] = []
    left = iter(range(count))

    async def user(session: aiohttp.ClientSession, first: int) -> None:
        turns = itertools.islice(itertools.cycle(QUESTIONS), first % len(QUESTIONS), None)
        for _, question in zip(left, turns, strict=False):
            began = time.perf_counter()
            async with session.get(f"{place.url}vgd/api/{question}") as answer:
                await answer.read()
                assert answer.status == 200, await answer.text()
            taken.append(time.perf_counter() - began)

    headers = {"Authorization": f"token {place.token}"}
    connections = aiohttp.TCPConnector(limit=0)
    cookies = aiohttp.CookieJar(unsafe=True)  # of a server without a name
    async with aiohttp.ClientSession(
        headers=headers, connector=connections, cookie_jar=cookies
    ) as session:
        began = time.perf_counter()
        await asyncio.gather(*(user(session, number) for number in range(USERS)))
        return taken, time.perf_counter() - began


PARTS: dict[str, Measure] = {"rest": rest_rows}
