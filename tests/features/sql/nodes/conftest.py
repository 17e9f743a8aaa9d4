import contextlib

import pytest
from mariadb_server import mariadb
from postgres_server import postgres
from sql_nodes import MARIADB, POSTGRESQL, Desk


@pytest.fixture(scope="package")
def url():
    with postgres() as url:
        yield url


@pytest.fixture
def stack(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture(scope="package")
def mariadb_url():
    with mariadb() as url:
        yield url


@pytest.fixture(params=["sqlite", "duckdb", POSTGRESQL, MARIADB])
def desk(request, stack):
    if fixture := {"postgresql": "url", "mariadb": "mariadb_url"}.get(request.param):
        desk = Desk(stack, engine="server", credentials={"url": request.getfixturevalue(fixture)})
    else:
        desk = Desk(stack, engine=request.param, file="plant.db")
    desk.engine = request.param
    return desk
