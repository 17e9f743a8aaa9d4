import pytest_asyncio
from mesh.rig import Server


@pytest_asyncio.fixture
async def make(tmp_path):
    """Make servers by name; they are stopped afterwards."""
    servers = []

    def make(name, **settings):
        servers.append(Server(tmp_path, name, **settings))
        return servers[-1]

    yield make
    for server in reversed(servers):
        await server.stop()
