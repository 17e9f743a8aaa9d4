"""Rollouts, histories and promotions over REST, from the command line and from Python."""

import asyncio
import json

import pytest
from vgd_server import people

from vgd_kernel import Deployment
from vgd_kernel.features.deployments.notebook import base_deployment as notebook
from vgd_kernel.model.rights import ROLES
from vgd_kernel.services.client import Client

NAME = "/deployments/{name}"

STAGED = [
    {"id": "tab", "type": "tab", "env": [{"name": "TOKEN", "type": "cred", "value": "of-test"}]},
    {"id": "in", "type": "inject", "z": "tab", "wires": [["say"]]},
    {"id": "say", "type": "python", "z": "tab", "wires": [["out"]],
     "code": "return {'payload': [env('HOST'), env('TOKEN') == 'of-production']}"},
    {"id": "out", "type": "debug", "z": "tab", "active": True, "wires": []},
]  # fmt: skip


async def test_a_rollout_is_begun_refuses_another_and_is_ended_by_a_person(
    call, vgd, echo, tmp_path
):
    file = tmp_path / "plant.flow.json"
    file.write_text(json.dumps(echo))
    code, text = await vgd("deploy", file, "--rollout", "canary", "--wait", 60)
    assert (code, "nothing to compare it with" in text) == (0, True)

    code, text = await vgd("deploy", file, "--rollout", "canary", "--duration", 0.1, "--wait", 60)
    assert (code, "inconclusive so far: too little traffic" in text) == (1, True)
    assert (await call("GET", NAME, name="plant"))["rollout"]["phase"] == "waiting"
    refused = await call("PUT", NAME, name="plant", body={"flow": echo}, expect=409)
    assert "has a rollout in progress" in refused["message"]
    code, text = await vgd("rollout", "finish", "plant")
    assert (code, "Revision 2: ada finished the rollout" in text) == (0, True)
    await call("POST", NAME + "/rollout/abort", name="plant", expect=409)

    await call("PUT", NAME, name="plant", body={"flow": echo, "rollout": "judged"})
    await call("POST", NAME + "/stop", name="plant")
    aborted = await call("POST", NAME + "/rollout/abort", name="plant")
    assert (aborted["revision"], aborted["desired"], aborted["rollout"]) == (4, "stopped", None)
    history = await call("GET", NAME + "/history", name="plant")
    verdicts = [revision["verdict"] for revision in history["revisions"]]
    assert verdicts == ["not judged", "accepted", "aborted", "not judged"]
    assert (await call("GET", "/history"))["flows"]["plant"]["deployments"] == 3
    assert "change failure rate  0 % (0 of 3)" in (await vgd("rollout", "history"))[1]
    await call("PUT", NAME, name="plant", body={"flow": echo, "rollout": "soon"}, expect=400)


@pytest.mark.exhaustive
async def test_a_stage_runs_with_its_own_values_and_secrets(call, vgd, place, monkeypatch, capsys):
    body = {"flow": STAGED, "environment": {"HOST": "test.example"}}
    await call("PUT", NAME, name="plant", body=body, expect=201)
    code, text = await vgd("promote", "plant", "--yes")
    assert code == 2
    assert "The flow uses the value HOST" in text
    assert "vgd secret set tab@plant.production NAME" in text
    preview = await call(
        "POST", NAME + "/promotion/preview", name="plant", body={"to": "production"}
    )
    assert preview["secrets"] == {"tab@plant.production": ["TOKEN"]}
    await call("POST", NAME + "/promotion", name="plant", body={"to": "production"}, expect=409)
    await call("POST", NAME + "/promotion", name="plant", body={"to": "../x"}, expect=400)

    def promote():
        with Client(place.url, place.token) as client:
            monkeypatch.setattr(notebook, "connect", lambda: client)
            client.set_secrets("tab@plant.production", {"TOKEN": "of-production"})
            staged = Deployment("plant").promote(environment={"HOST": "real.example"})
            client.settle(staged.name, timeout_s=60)
            staged.send("in")
            flow = client.revision(staged.name, 1)["flow"]
            return staged.values(count=1, timeout_s=60), staged.revisions(), flow

    values, history, flow = await asyncio.to_thread(promote)
    assert values == [["real.example", True]]
    assert history.revisions[0]["promoted_from"] == "plant@1"
    assert "of-test" not in json.dumps(flow)
    assert "value HOST: has its own value" in capsys.readouterr().out

    changed = [{**entry, "name": "renamed"} if entry["id"] == "out" else entry for entry in STAGED]
    await call("PUT", NAME, name="plant", body={"flow": changed})
    code, text = await vgd("promote", "plant")
    assert (code, "~ debug renamed" in text, "pass --yes" in text) == (2, True, True)
    stale = {"to": "production", "revision": 1}
    await call("POST", NAME + "/promotion", name="plant", body=stale, expect=409)
    assert (await vgd("promote", "plant", "--yes", "--wait", 60))[0] == 0


async def test_who_may_not_promote_cannot_change_a_stage_by_deploying_either(
    call, echo, monkeypatch
):
    await call("PUT", NAME, name="plant", body={"flow": echo}, expect=201)
    await call("POST", NAME + "/promotion", name="plant", body={"to": "production"})
    monkeypatch.setattr(people, "granted", lambda _: ROLES["operator"] - {"deployments:promote"})
    await call("PUT", NAME, name="plant", body={"flow": echo})
    await call("POST", NAME + "/promotion", name="plant", body={"to": "production"}, expect=403)
    await call("PUT", NAME, name="plant.production", body={"flow": echo}, expect=403)
    await call("DELETE", NAME, name="plant.production", expect=403)
