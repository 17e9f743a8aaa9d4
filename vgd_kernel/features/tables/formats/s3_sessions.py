"""Closes the connections of an S3 file system in the event loop that has opened them."""

import asyncio
from typing import Any


def close_in_own_loop(system: Any) -> None:
    """Make an s3fs file system safe to collect in any thread. Call it before the first request.

    s3fs closes its session in the loop of whichever thread runs the garbage collector. In a flow's
    loop, that fails with "attached to a different loop", and asyncio prints the traceback.
    """
    close_and_wait = type(system).close_session

    def close_session(loop: asyncio.AbstractEventLoop, client: Any) -> None:
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            close_and_wait(loop, client)
        else:
            asyncio.run_coroutine_threadsafe(client.__aexit__(None, None, None), loop)

    system.close_session = close_session
