"""Limits that are set over REST are enforced, and the use is told."""

import json
import random

import pytest

WAITING = [
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "wires": []},
]


@pytest.fixture
def limit(call):
    async def set_limits(name, expect=200, **limits):
        return await call("PUT", "/limits/{path}", path=name, body=limits, expect=expect)

    return set_limits


async def row_of(call, name):
    return next(row for row in (await call("GET", "/usage"))["rows"] if row["name"] == name)


async def test_limits_are_set_listed_audited_and_lifted(call, limit):
    assert await limit("pump", memory="2GB", cpu=1) == {"memory": 2e9, "cpu": 1}
    assert await limit("pump", memory="3GB", cpu=None) == {"memory": 3e9}
    assert "with a unit" in (await limit("pump", expect=400, disk="much"))["message"]
    assert await call("GET", "/limits") == {"limits": {"pump": {"memory": 3e9}}, "of_hub": {}}
    change = (await call("GET", "/audit/changes", query={"thing": "limit pump"}))["changes"][1]
    assert (change["before"], change["after"]) == (
        {"cpu": "1", "memory": "2 GB"},
        {"memory": "3 GB"},
    )
    await call("DELETE", "/limits/{path}", path="pump", expect=204)
    await call("DELETE", "/limits/{path}", path="pump", expect=400)
    await call("GET", "/usage", query={"during": "the flood"}, expect=400)


async def test_a_deployment_gets_no_more_copies_and_is_stopped_over_its_memory(call, limit, echo):
    await limit("pump", workers=2)
    body = {"flow": echo, "placement": {"replicas": 3}}
    refusal = await call("PUT", "/deployments/{name}", name="pump", body=body, expect=400)
    assert "3 replicas, each on its own worker, but its worker limit is 2" in refusal["message"]
    await call("PUT", "/deployments/{name}", name="pump", body={"flow": echo}, expect=201)
    await call("POST", "/deployments/{name}/scale", name="pump", body={"replicas": 3}, expect=400)
    await limit("pump", memory="1MB")
    while not (row := await row_of(call, "pump"))["note"]:
        pass  # each question is a look, which takes its time
    pump = await call("GET", "/deployments/{name}", name="pump")
    assert (pump["desired"], row["used"]["memory_peak"] > 1e6) == ("stopped", True)
    assert "of memory, and its limit is 1 MB" in pump["reason"]


@pytest.mark.integration
async def test_runs_wait_fail_over_their_memory_and_do_not_start_on_a_full_disk(
    call, limit, echo, jp_root_dir
):
    (jp_root_dir / "wait.flow.json").write_text(json.dumps(WAITING))
    fields = {"target": "wait.flow.json", "at_once": 2, "parameters": {"run_for_s": 600}}
    job = await call("POST", "/jobs", body={**fields, "name": "wait"}, expect=201)

    async def start():
        return (await call("POST", "/jobs/{id}/runs", id=job["id"], expect=202))["id"]

    async def state(run, wait_s=0):
        query = {"wait_s": wait_s}
        return await call("GET", "/jobs/{id}/runs/{run}", id=job["id"], run=run, query=query)

    # 1. the second run waits, and says why
    await limit("*", jobs_at_once=1)
    first, second = await start(), await start()
    while not (await row_of(call, "wait"))["note"]:
        pass
    waiting = await state(second)
    assert waiting["state"] == "queued"
    assert "runs 1 at once, and its limit is 1" in waiting["progress"]["text"]
    await call("POST", "/jobs/{id}/runs/{run}/cancel", id=job["id"], run=second)
    # 2. the first one is ended
    await limit("wait", memory="1MB")
    while (ended := await state(first, wait_s=30))["finished"] is None:
        pass
    assert ended["state"] == "failed"
    assert "of memory, and its limit is 1 MB" in ended["error"]
    # 3. nothing starts while the disk is over its limit
    (jp_root_dir / "large.bin").write_bytes(random.Random(1).randbytes(2_000_000))
    await limit("*", disk="1MB")
    assert (await row_of(call, "wait"))["used"]["runs"] == 1
    assert "of disk, and its limit is 1 MB" in (await state(await start(), wait_s=30))["error"]
    await call("PUT", "/deployments/{name}", name="pump", body={"flow": echo}, expect=400)
