"""A folder of documents, and flows over it with the real embedding model."""

from __future__ import annotations

import pytest
from sample_documents import pdf, word

from vgd_kernel import Flow
from vgd_kernel.features.documents.model import EmbeddingChoice
from vgd_kernel.features.documents.vectors.encoders import LocalEmbedder


@pytest.fixture(scope="package", autouse=True)
def embedder():
    """Keeps the model in memory from one flow to the next."""
    return LocalEmbedder(EmbeddingChoice())


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    docs = tmp_path / "docs"
    (docs / "office").mkdir(parents=True)
    (docs / "pump.pdf").write_bytes(pdf("The pump is red.", "Service the pump every 2000 hours."))
    (docs / "office/travel.docx").write_bytes(word())
    (docs / "house.md").write_text("# Canteen\nLunch is at noon.\n# Parking\nCars go to level 2.")
    return docs


@pytest.fixture
def chain():
    """Returns a flow of nodes in a row, each a type or (type, fields); ``configs`` are by id."""

    def make(*nodes, **configs):
        flow = Flow()
        for id, (type, fields) in configs.items():
            flow.add(type, id=id, **fields)
        last = flow.add("inject")
        for node in (*nodes, "debug"):
            type, fields = (node, {}) if isinstance(node, str) else node
            last = last >> flow.add(type, **fields)
        return flow

    return make


@pytest.fixture
def indexed(folder, chain):
    chain(("load", {"path": "docs"}), "chunk", "vector store").call()
