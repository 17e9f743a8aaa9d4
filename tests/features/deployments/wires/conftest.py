"""Exchanges on loopback."""

from contextlib import AsyncExitStack

import pytest
import pytest_asyncio
import zmq

from vgd_kernel.features.deployments.wires import Exchange, Peer
from vgd_kernel.services.security.curve import CurveKeys


class Exchanges:
    """Makes exchanges that know each other, and closes them."""

    def __init__(self, folder, stack):
        self.names = {}
        self._folder = folder
        self._stack = stack

    def __call__(self, name="", *, known=True, bounds=None, machine="", **options):
        name = name or f"worker-{len(self.names) + 1}"
        keys = CurveKeys(*zmq.curve_keypair())
        folder = self._folder / (machine or name)
        exchange = Exchange(keys, "127.0.0.1", self.names.get, folder, bounds=bounds, **options)
        if known:
            self.names[keys.public] = name
        self._stack.push_async_callback(exchange.close)
        return exchange

    @staticmethod
    def peer(exchange, port=None):
        """Return where an exchange is reached, perhaps through another port."""
        address = exchange.address if port is None else f"tcp://127.0.0.1:{port}"
        return Peer(address, exchange.public_key)


class Sink:
    """Takes batches; acknowledges them at once, or when it is told to."""

    def __init__(self, *, at_once=True):
        self.got = []
        self.open = []
        self._at_once = at_once

    def __call__(self, messages, done):
        self.got += [msg["payload"] for msg in messages]
        self.open.append(done)
        if self._at_once:
            self.acknowledge()

    def acknowledge(self):
        while self.open:
            self.open.pop(0)()


@pytest.fixture
def sink():
    return Sink


@pytest_asyncio.fixture
async def exchanges(tmp_path):
    async with AsyncExitStack() as stack:
        yield Exchanges(tmp_path, stack)
