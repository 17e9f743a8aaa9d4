"""LangChain's own client, against a server that gives real embeddings by OpenAI's protocol."""

from __future__ import annotations

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import pytest

from vgd_kernel.features.documents.model import EmbeddingChoice
from vgd_kernel.features.documents.vectors import langchain_embedder
from vgd_kernel.features.documents.vectors.service import SharedVectors
from vgd_kernel.model.errors import FlowError, PeerError

KEY = "right-key"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["input"]
        key = self.headers["Authorization"].removeprefix("Bearer ")
        vectors = enumerate(self.server.embedder.passages(texts))
        data = [{"index": at, "embedding": vector.tolist()} for at, vector in vectors]
        body = {"data": data} if key == KEY else {"error": {"message": f"wrong key {key}"}}
        self.send_response(200 if key == KEY else 401)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def server():
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.embedder = SharedVectors().embedder(EmbeddingChoice())
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def remote(server, key):
    url = f"http://127.0.0.1:{server.server_port}/v1"
    choice = EmbeddingChoice("provider", "openai:minilm", base_url=url, api_key=key)
    return SharedVectors().embedder(choice)


@pytest.mark.integration
def test_a_provider_gets_texts_and_gives_their_vectors(server):
    _, vector = remote(server, KEY).passages(["The pump.", "The canteen."])
    assert vector.tolist() == server.embedder.question("The canteen.").tolist()


@pytest.mark.integration
def test_a_refused_key_is_reported_without_the_key(server):
    with pytest.raises(PeerError, match=r"openai:minilm at http.*401.*wrong key \*\*\*"):
        remote(server, "secret").question("The pump.")


@pytest.mark.parametrize(
    ("kind", "model", "reason"),
    [("provider", "nobody:x", "nobody"), ("class", "pathlib:Path", "not a subclass of LangChain")],
)
def test_what_is_no_embedding_model_is_named(kind, model, reason):
    with pytest.raises(FlowError, match=f"Could not initialize .*: .*{reason}"):
        SharedVectors().embedder(EmbeddingChoice(kind, model))


@pytest.mark.parametrize(
    ("errors", "waits", "succeeds"),
    [
        (["429 {'retryDelay': '7s'}", "Please try again in 1.5s."], [7, 1.5], True),
        (["Try again in 2s"] * 4, [2, 2, 2], False),
        (["Try again in 3h"], [], False),
        (["Wrong key"], [], False),
    ],
)
def test_a_delay_in_the_body_is_awaited(monkeypatch, errors, waits, succeeds):
    waited, remaining = [], list(errors)
    monkeypatch.setattr(
        langchain_embedder, "time", SimpleNamespace(time=float, sleep=waited.append)
    )

    def embed_query(text):
        if remaining:
            raise RuntimeError(remaining.pop(0))
        return [1.0]

    model = SimpleNamespace(embed_query=embed_query)
    embedder = langchain_embedder.LangChainEmbedder(model, EmbeddingChoice("class", "a:B"))
    if succeeds:
        assert embedder.question("a").tolist() == [1]
    else:
        with pytest.raises(PeerError, match=errors[-1]):
            embedder.question("a")
    assert waited == waits
