"""A model server, an empty cache, and a folder with a small table."""

import pytest
from model_server import ModelServer

import vgd_kernel as vgd


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "notes.csv").write_text("id,text\n1,late parcel\n2,wrong invoice\n3,late parcel\n")
    vgd.clear_answer_cache()
    with ModelServer() as server:
        yield server
