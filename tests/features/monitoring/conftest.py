"""A platform with two workers inside of the test's process."""

import asyncio
from contextlib import AsyncExitStack

import pytest_asyncio

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.worker.worker import WorkerOptions, host_flows, settled
from vgd_kernel.model.registry import installed
from vgd_kernel.settings import read_settings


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
    variables = {
        "STATE_DIR": tmp_path,
        "WORKERS": 0,
        "METRICS_INTERVAL_S": 300,
        "SILENT_AFTER_S": 60,
    }
    settings = read_settings(tmp_path, {f"VGD_{k}": str(value) for k, value in variables.items()})
    async with AsyncExitStack() as stack:
        cards = []
        for name in ("east", "west"):
            options = WorkerOptions(
                "tcp://127.0.0.1:0", name, {"site": name}, host="127.0.0.1", scratch=tmp_path
            )
            hosting = host_flows(
                settled(options), installed(), {}, {}, on_shutdown=list, on_scheduler=str
            )
            cards.append((await stack.enter_async_context(hosting)).card)
        platform = await Platform(settings, tmp_path, cluster=FixedCluster(cards)).start()
        stack.push_async_callback(platform.stop)
        yield platform
