"""The CPU time for each row of a table, in a model node and in LangChain's ``batch``."""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from figures import Row, beside

from ai.first_token import SERVER

TEXT = "The parcel that I ordered last week has still not arrived"


def table_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A model call for each row.

    A model node and LangChain's `batch` take turns to process 200 new rows, four at a time, against
    a local server with OpenAI's API that answers at once. The figure is the client's CPU time per
    row. The node's time includes writing its disk cache and building the result table, whereas
    LangChain has no cache.
    """
    count = 10 if quick else 200
    with (
        tempfile.TemporaryDirectory() as folder,
        subprocess.Popen([sys.executable, SERVER], stdout=subprocess.PIPE, text=True) as server,
    ):
        try:
            url = server.stdout.readline().strip()
            for kind in ("chat", "structured output"):
                ours, theirs = zip(*_pairs_ms(url, folder, kind, count, repetitions), strict=True)
                yield beside(kind, "ms", ours, "LangChain", theirs)
        finally:
            server.kill()


def _pairs_ms(url, folder, kind, count, repetitions):
    import pandas as pd
    from langchain_openai import ChatOpenAI
    from pydantic import create_model

    from vgd_kernel import Flow
    from vgd_kernel.features.ai.rows.cache import CacheFile
    from vgd_kernel.notebook.live_run import LiveRun

    flow = Flow()
    model = flow.chat_model("test", url=url)
    flow.inject() >> flow.add(kind, model=model.id, column="text") >> flow.debug()
    peer = ChatOpenAI(model="test", base_url=url, api_key="bench")
    if kind == "structured output":
        peer = peer.with_structured_output(create_model("Answer", summary=str))

    def with_node(texts):
        result = run.call(pd.DataFrame({"text": texts}), timeout_s=300)
        assert result["usage"]["requests"] == result["payload"].iloc[:, 1].count() == len(texts)

    def with_batch(texts):
        assert len(peer.batch(texts, {"max_concurrency": 4})) == len(texts)

    cache = CacheFile(Path(folder, "answers.sqlite"), 10**9)
    with LiveRun.start(flow, flow.registry, services={CacheFile: cache}) as run:
        for ask in (with_node, with_batch):  # imports and connections
            _cpu_ms(ask, 10)
        return [(_cpu_ms(with_node, count), _cpu_ms(with_batch, count)) for _ in range(repetitions)]


def _cpu_ms(ask, count):
    texts = [json.dumps({"summary": f"{TEXT} {uuid.uuid4()}"}) for _ in range(count)]
    began = time.process_time()
    ask(texts)
    return 1e3 * (time.process_time() - began) / count
