"""What the service asks the hub about the owners of spaces, against a server with the hub's API."""

import time
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from vgd_kernel.features.hub.web_service import owners as owners_module
from vgd_kernel.features.hub.web_service.owners import NOTE, SCOPES, Owners
from vgd_kernel.services.heavy.hub_token import TokenFile

pytestmark = pytest.mark.asyncio

PAGE = 200
"""So many users a JupyterHub tells at once."""


class HubApi:
    """Users and groups of a hub, and how often it was asked for what.

    Answers as JupyterHub 6 does: who may not read something is told 404 for a name.
    """

    def __init__(self, *, users: list[str], groups: list[str], scopes: tuple[str, ...]) -> None:
        self.names = {"users": users, "groups": groups}
        self.scopes = scopes
        self.asked: Counter[str] = Counter()
        self.tokens: list[dict[str, str]] = []

    async def answer(self, request: web.Request) -> web.Response:
        kind, _, name = request.path.removeprefix("/hub/api/").partition("/")
        self.asked[kind + "/" * bool(name)] += 1
        if name.partition("/")[2].startswith("tokens"):
            return self.answer_of_tokens(request)
        if kind == "user":
            return web.json_response({"name": "vgd", "scopes": list(self.scopes)})
        allowed = f"list:{kind}" in self.scopes
        if not name:
            page = [{"name": each} for each in self.names[kind][:PAGE]]
            return web.json_response(page if allowed else {}, status=200 if allowed else 403)
        found = allowed and name in self.names[kind]
        return web.json_response({}, status=200 if found else 404)

    def answer_of_tokens(self, request: web.Request) -> web.Response:
        if request.method == "GET":
            return web.json_response({"api_tokens": self.tokens})
        if request.method == "DELETE":
            id = request.path.rpartition("/")[2]
            self.tokens = [token for token in self.tokens if token["id"] != id]
            return web.Response(status=204)
        self.asked["new token"] += 1
        made = {"id": f"t{self.asked['new token']}", "note": NOTE}
        self.tokens.append(made)
        expires = datetime.now(UTC) + timedelta(hours=1)
        return web.json_response(
            {**made, "token": f"secret-{made['id']}", "expires_at": expires.isoformat()}
        )

    @asynccontextmanager
    async def owners(self, *, by_gateway: bool = False) -> AsyncIterator[Owners]:
        application = web.Application()
        application.router.add_route("*", "/{path:.*}", self.answer)
        async with TestServer(application) as server:
            url = str(server.make_url("/hub/api"))
            variables = {"JUPYTERHUB_API_URL": url, "JUPYTERHUB_API_TOKEN": "x"}
            owners = Owners(variables, by_gateway=by_gateway)
            yield owners
            owners.close()


async def test_one_request_tells_of_all_users_and_one_of_all_groups():
    users = [f"user{number}" for number in range(150)]
    hub = HubApi(users=users, groups=["plant"], scopes=SCOPES)
    async with hub.owners() as owners:
        assert await owners.removed_spaces([*users, "@plant", "@shared"]) == []
    assert hub.asked == {"users": 1, "groups": 1}


async def test_who_is_not_on_the_first_page_is_asked_for():
    users = [f"user{number}" for number in range(PAGE + 1)]
    hub = HubApi(users=users, groups=[], scopes=SCOPES)
    async with hub.owners() as owners:
        assert await owners.removed_spaces(["user0", f"user{PAGE}", "sam", "@gone"]) == [
            "sam",
            "@gone",
        ]
    assert hub.asked["users/"] == 2


@pytest.mark.parametrize("others", [0, PAGE])
async def test_a_group_that_is_named_by_its_path_keeps_its_space(others):
    groups = [*(f"/group{number}" for number in range(others)), "/lab", "/lab/night"]
    async with HubApi(users=[], groups=groups, scopes=SCOPES).owners() as owners:
        assert await owners.removed_spaces(["@lab", "@lab:night", "@night"]) == ["@night"]


async def test_a_service_that_may_not_read_names_takes_nobody_for_gone():
    hub = HubApi(users=["ada"], groups=[], scopes=())
    async with hub.owners() as owners:
        assert await owners.removed_spaces(["ada", "@plant"]) == []


async def test_the_token_for_a_dask_gateway_is_renewed_before_it_expires(monkeypatch):
    hub = HubApi(users=["ada"], groups=[], scopes=SCOPES)
    async with hub.owners(by_gateway=True) as owners:
        variables = await owners.variables("ada")
        shown = TokenFile(variables["DASK_GATEWAY__AUTH__KWARGS__FILE"])
        await owners.renew(["ada", "ben"])
        assert shown.pre_request(None)[0] == {"Authorization": "jupyterhub secret-t1"}
        now_s = time.time()
        monkeypatch.setattr(owners_module.time, "time", lambda: now_s + 1900)
        await owners.renew(["ada", "ben"])
        assert shown.pre_request(None)[0] == {"Authorization": "jupyterhub secret-t2"}
        assert [token["id"] for token in hub.tokens] == ["t2"]
        assert Path(variables["DASK_GATEWAY__AUTH__KWARGS__FILE"]).stat().st_mode & 0o077 == 0
