"""What the HTTP client does before its first request."""

import subprocess
import sys

import pytest

FIRST = """
import asyncio, sys, threading
from vgd_kernel.toolkit.net.http import HttpCall
from vgd_kernel.services.network.http_client import AiohttpClient

class SlowDisk:
    def find_spec(self, name, *_):
        if name == "aiohttp":
            importers.append(threading.current_thread().name)
            asked.set()
            assert may_load.wait(60)

async def answer(reader, writer):
    await reader.readuntil(b"\\r\\n\\r\\n")
    writer.write(b"HTTP/1.0 204 No Content\\r\\n\\r\\n")
    writer.close()

async def ask():
    async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
        url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"
        client = AiohttpClient("test")
        session, _ = client.session(), client.session()
        asked.wait()
        print(sum(thread.name == "import aiohttp" for thread in threading.enumerate()))
        asking = asyncio.ensure_future(session.request(HttpCall("GET", url, {})))
        await asyncio.sleep(0.05)
        print(asking.done())
        may_load.set()
        print((await asking).status, *importers, sep="\\n")
        await session.close()

import concurrent.futures.thread  # nothing is imported while the disk is slow
assert "aiohttp" not in sys.modules
importers, asked, may_load = [], threading.Event(), threading.Event()
sys.meta_path.insert(0, SlowDisk())
asyncio.run(ask())
"""


@pytest.mark.integration
def test_the_first_session_loads_the_library_once_and_the_loop_goes_on_meanwhile():
    done = subprocess.run([sys.executable, "-c", FIRST], capture_output=True, text=True)
    assert done.stdout.splitlines() == ["1", "False", "204", "import aiohttp"], done.stderr
