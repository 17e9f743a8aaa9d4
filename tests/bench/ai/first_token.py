"""What a chat node adds to the time to the first token, over the provider's own SDK."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from figures import Row, middle_of

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import FlowDocument, installed

WARM_UP = 25
"""Questions that do not count: imports, connections, and filling the session."""

QUESTION = "When was the pump in hall two last serviced?"
SERVER = Path(__file__).parents[2] / "tools" / "model_server.py"


def first_token_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Time to the first token.

    A *chat* node and the provider's SDK take turns to send the same conversation to a local server
    that answers at once. The figure is the elapsed time that the node adds before the first token.
    The first 25 questions do not count.
    """
    count = 10 if quick else 100 * repetitions
    with subprocess.Popen([sys.executable, SERVER], stdout=subprocess.PIPE, text=True) as server:
        try:
            url = server.stdout.readline().strip()
            for name, provider, memory in (
                ("OpenAI's SDK", "compatible", 0),
                ("Anthropic's SDK", "anthropic", 0),
                ("OpenAI's SDK, 20 exchanges", "compatible", 20),
            ):
                more_ms = asyncio.run(_differences_ms(url, provider, memory, count))
                yield middle_of(f"added to {name}", "ms", more_ms)
        finally:
            server.kill()


async def _differences_ms(url: str, provider: str, memory: int, count: int) -> list[float]:
    from anthropic import AsyncAnthropic
    from openai import AsyncOpenAI

    model = {"provider": provider, "url": url, "model": "test", "credentials": {"key": "bench"}}
    entries = [
        {"id": "tab", "type": "tab"},
        {"id": "model", "type": "chat model", "max_tokens": 100, **model},
        {"id": "chat", "type": "chat", "z": "tab", "model": "model", "memory": memory},
    ]
    turns = [{"role": role, "content": QUESTION} for role in ["user", "assistant"] * memory]
    turns.append({"role": "user", "content": QUESTION})
    if provider == "anthropic":
        sdk = AsyncAnthropic(base_url=url.removesuffix("/v1"), api_key="bench")
        create = sdk.messages.create
    else:
        sdk = AsyncOpenAI(base_url=url, api_key="bench")
        create = sdk.chat.completions.create
    run = await start(FlowDocument(entries), installed(), RunOptions(services=runtime_services()))
    try:
        async with sdk:
            pairs = [
                (await _node_s(run), await _bare_s(create, turns)) for _ in range(WARM_UP + count)
            ]
    finally:
        await run.stop()
    return [1e3 * (node_s - bare_s) for node_s, bare_s in pairs[WARM_UP:]]


async def _node_s(run) -> float:
    heard: list[float] = []

    def hear(piece, payload) -> None:
        assert piece.kind != "error", payload
        heard.append(time.perf_counter())

    forget = run.shared_state.follow("question", hear)
    began = time.perf_counter()
    run.send("chat", {"_msgid": "question", "payload": QUESTION, "session": "bench"})
    await run.idle(120)
    forget()
    return heard[0] - began


async def _bare_s(create, turns) -> float:
    began = time.perf_counter()
    stream = await create(model="test", messages=turns, max_tokens=100, stream=True)
    heard = [time.perf_counter() async for event in stream if _is_text(event)]
    return heard[0] - began


def _is_text(event) -> bool:
    return bool(getattr(event, "choices", None)) or getattr(event, "type", "").endswith("_delta")
