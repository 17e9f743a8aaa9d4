"""A platform with two workers inside of the test's process."""

import asyncio
from contextlib import AsyncExitStack

import pytest_asyncio
from ports import closed_port
from servers import run_platform

from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions, resolve_options
from vgd_kernel.model.registry import installed


class FixedCluster:
    """A cluster of workers that are there already."""

    scheduler = dashboard = problem = ""

    def __init__(self, cards):
        self.cards = cards

    async def run(self, on_cards):
        while True:
            on_cards(self.cards)
            await asyncio.sleep(1)

    def lost(self, card):
        """Nobody takes its place."""

    async def close(self):
        """The fixture ends the workers."""


@pytest_asyncio.fixture
async def platform(tmp_path):
    """Workers ``east`` and ``west``, labelled by ``site``; `collect` makes the snapshots."""
    async with AsyncExitStack() as stack:
        cards = []
        for name in ("east", "west"):
            options = WorkerOptions(
                f"tcp://127.0.0.1:{closed_port()}",
                name,
                {"site": name},
                host="127.0.0.1",
                scratch=tmp_path,
            )
            hosting = host_flows(
                resolve_options(options), installed(), {}, {}, on_shutdown=list, on_scheduler=str
            )
            cards.append((await stack.enter_async_context(hosting)).card)
        async with run_platform(
            tmp_path,
            FixedCluster(cards),
            store={"state_dir": tmp_path},
            cluster={"workers": 0},
            telemetry={"metrics_interval_s": 300},
            healing={"healing": "on"},
        ) as platform:
            yield platform
