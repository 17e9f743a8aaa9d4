"""Datasets and refreshes over REST, on the command line and in Python."""

import asyncio
import json
import os
import time

import pytest

import vgd_kernel as vgd
from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs.running import Outcome
from vgd_kernel.features.jobs.running.folder import APPENDS
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.client import Client
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.datasets import DATASETS, Dataset, DatasetAccess, append_accesses

ACCESSES = {
    "load": [("write", "orders", "replace")],
    "mart": [("read", "orders", ""), ("write", "totals", "append")],
}


@pytest.fixture
def stale_mart(call, echo, monkeypatch):
    """Return a function that runs a load, a mart that appends, and the load again."""

    appended = set()

    async def run(self, target, parameters, *, folder, **_):
        folder.mkdir(parents=True, exist_ok=True)
        for action, name, mode in ACCESSES[target.name.partition(".")[0]]:
            table = Dataset("table", "postgres://db:5432", f"shop.public.{name}")
            access = DatasetAccess(table, action, "sql", time.time(), rows=7, mode=mode)
            append_accesses(folder / DATASETS, [access])
            if mode == "append":
                log = AppendLog.of_job(folder / APPENDS, is_strict=False)
                log.begin_append("sql", name, is_guarded=False, is_doubled=name in appended)
                appended.add(name)
        return Outcome(None, {}, [])

    async def prepare():
        ids = {}
        for name in ACCESSES:
            path = f"{name}.flow.json"
            await call("PUT", "/flows/{path}", path=path, body={"flow": echo}, expect=201)
            ids[name] = (await call("POST", "/jobs", body={"target": path}, expect=201))["id"]
        for id in (ids["load"], ids["mart"], ids["load"]):
            run = await call("POST", "/jobs/{id}/runs", id=id, expect=202)
            await call("GET", "/jobs/{id}/runs/{run}", id=id, run=run["id"], query={"wait_s": 30})
        return ids

    monkeypatch.setattr(Runner, "run", run)
    return prepare


@pytest.fixture
def connected(jp_serverapp, jp_fetch, jp_http_port, jp_base_url, monkeypatch):
    monkeypatch.setenv("VGD_SERVER_URL", f"http://127.0.0.1:{jp_http_port}{jp_base_url}")
    monkeypatch.setenv("VGD_SERVER_TOKEN", jp_serverapp.identity_provider.token)
    with Client(os.environ["VGD_SERVER_URL"], os.environ["VGD_SERVER_TOKEN"]) as client:
        monkeypatch.setattr(
            "vgd_kernel.features.jobs.notebook.datasets.connect", lambda **_: client
        )
        yield


async def test_a_stale_dataset_is_found_and_refreshed_over_rest(call, stale_mart):
    ids = await stale_mart()
    orders, totals = (await call("GET", "/datasets"))["datasets"]
    assert (orders["writers"], orders["readers"]) == ([ids["load"]], [ids["mart"]])
    assert (orders["state"], totals["state"], totals["last_write"]["rows"]) == ("fresh", "stale", 7)
    one = await call("GET", "/datasets/lookup", query={"name": "totals"})
    assert one["inputs"] == [orders["name"]]
    await call("GET", "/datasets/lookup", query={"name": "total"}, expect=404)

    (step,) = (await call("GET", "/datasets/refresh-plan"))["steps"]
    assert step["effects"] == ["appends to shop.public.totals"]
    await call("POST", "/datasets/refreshes", body={}, expect=409)
    started = await call("POST", "/datasets/refreshes", body={"confirm": [step["job"]]}, expect=202)
    path = "/datasets/refreshes/{refresh}"
    ended = await call("GET", path, refresh=started["id"], query={"wait_s": 30})
    assert ended["state"] == "succeeded"
    run, _ = (await call("GET", "/jobs/{id}/runs", id=ids["mart"]))["runs"]
    assert (run["id"], run["cause"]) == (ended["steps"][0]["run"], "refresh by ada")
    assert (await call("POST", "/datasets/refreshes", body={}))["steps"] == []
    await call("GET", path, refresh="other", expect=404)

    doubled = await call("GET", "/datasets/lookup", query={"name": "totals"})
    assert [each["kind"] for each in doubled["reasons"]] == ["doubled"]
    clear = {"body": {"name": "totals"}}
    assert (await call("POST", "/datasets/clear-doubled", **clear))["state"] == "fresh"
    await call("POST", "/datasets/clear-doubled", **clear, expect=400)


@pytest.mark.exhaustive
async def test_the_command_shows_the_plan_and_needs_yes_to_append(stale_mart, connected, capsys):
    async def data(arguments, expect=0):
        assert await asyncio.to_thread(main, ["data", *arguments.split()]) == expect
        return "".join(capsys.readouterr())

    await stale_mart()
    assert "Job load changed shop.public.orders at" in await data("list")
    assert json.loads(await data("list --stale --json"))["written_by"] == ["mart"]
    shown = (await data("show orders")).splitlines()
    assert [line.split()[:2] for line in shown[3:]] == [["write", "(replace)"], ["read", "mart"]]
    assert "appends to shop.public.totals" in await data("refresh --dry-run")
    assert "Add --yes to confirm" in await data("refresh totals", expect=1)
    assert "succeeded" in await data("refresh totals --yes")
    assert "these are unknown: shop.public.totals." in await data("refresh")
    assert 'vgd data clear-doubled "shop.public.totals"' in await data("show totals")
    assert "(table): fresh" in await data("clear-doubled totals")
    assert await data("refresh") == "Nothing is stale.\n"


async def test_python_shows_the_plan_and_needs_confirmation_to_append(stale_mart, connected):
    def use():
        datasets = vgd.datasets()
        assert [each["state"] for each in datasets] == ["fresh", "stale"]
        assert datasets["orders"]["read_by"] == datasets[0]["read_by"] == ["mart"]
        assert ">stale, 7 rows</text>" in datasets.draw()._repr_svg_()
        plan = datasets.refresh_plan()
        assert "after job mart had read it" in datasets["totals"]._repr_html_()
        assert "appends to" in plan._repr_html_()
        with pytest.raises(FlowError, match="Pass confirm=True"):
            plan.run()
        assert plan.run(confirm=True)["state"] == "succeeded"
        assert "stale" not in vgd.datasets()._repr_html_()
        assert datasets.clear_doubled("totals")["state"] == "fresh"

    await stale_mart()
    await asyncio.to_thread(use)
