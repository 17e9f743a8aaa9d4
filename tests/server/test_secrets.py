"""Secrets over REST: set, listed by name, removed; never shown."""

import pytest
from vgd_server.viewers import Mask
from waiting import until_value

from vgd_kernel.features.jobs.run_history.values import encode
from vgd_kernel.services.secrets.intake import EXACT


async def test_a_secret_is_kept_named_and_forgotten(call):
    body = {"values": {"password": "hunter2", "user": "ada"}}
    await call("PUT", "/secrets/{id}", id="n1", body=body, expect=204)
    named = [{"node": "n1", "names": ["password", "user"]}]
    assert await call("GET", "/secrets") == {"secrets": named}
    await call("DELETE", "/secrets/{id}", id="n1", expect=204)
    assert await call("GET", "/secrets") == {"secrets": []}


@pytest.mark.exhaustive
async def test_a_secret_that_is_no_text_is_refused(call):
    refused = await call(
        "PUT", "/secrets/{id}", id="n1", body={"values": {"password": 7}}, expect=400
    )
    assert "values.password" in refused["message"]


@pytest.mark.starts("python")
async def test_a_worker_masks_a_stored_secret_whatever_its_variable_is_called(call):
    await call("PUT", "/secrets/{id}", id="w", body={"values": {"value": "north7gate"}}, expect=204)
    code = 'x = "${secret:w}"\nnode.warn(f"using {x}, {len(x)} long")'
    flow = [
        {"id": "t", "type": "tab"},
        {"id": "in", "z": "t", "type": "inject", "once": True, "wires": [["code"]]},
        {"id": "code", "z": "t", "type": "python", "code": code, "wires": [[]]},
    ]
    await call("PUT", "/deployments/{name}", name="a", body={"flow": flow}, expect=201)

    async def logs():
        return str(await call("GET", "/deployments/{name}/logs", name="a"))

    assert "using [secret], 10 long" in await until_value(logs, lambda text: "using" in text)


async def test_a_secret_that_is_set_is_not_recorded_in_data(call, keeper):
    await call("PUT", "/secrets/{id}", id="w", body={"values": {"value": "south9gate"}}, expect=204)
    (await keeper.get()).secrets.inject([{"id": "n", "type": "", "payload": "${secret:w}"}])
    assert "south9gate" not in encode({"payload": ["south9gate"]}, 1000)[0]


@pytest.mark.exhaustive
async def test_a_value_that_is_set_is_encoded_and_one_that_is_copied_is_not(call, keeper):
    store, node = (await keeper.get()).secrets, {"id": "n", "type": "", "url": "/a?k=${secret:w}"}
    for values, query in (({}, "a%2Bb%26c"), ({EXACT: ""}, "a+b&c")):
        body = {"values": {"value": "a+b&c", **values}}
        await call("PUT", "/secrets/{id}", id="w", body=body, expect=204)
        assert store.inject([node])[0]["url"] == f"/a?k={query}"
        assert await call("GET", "/secrets") == {"secrets": [{"node": "w", "names": ["value"]}]}


async def test_replaced_and_removed_secrets_stay_hidden_after_a_restart(call, keeper):
    for value in ("north7gate", "south8gate", ""):
        await call("PUT", "/secrets/{id}", id="w", body={"values": {"value": value}}, expect=204)
    assert await call("GET", "/secrets") == {"secrets": []}
    (mask := Mask()).refresh(await keeper.get(), [])
    assert mask.redact_known("north7gate, south8gate") == "[secret], [secret]"
