import contextlib

import pytest
from postgres_server import postgres


@pytest.fixture(scope="package")
def url():
    with postgres() as url:
        yield url


@pytest.fixture
def stack(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with contextlib.ExitStack() as stack:
        yield stack
