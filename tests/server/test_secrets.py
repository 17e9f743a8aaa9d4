"""Secrets over REST: set, listed by name, removed; never shown."""

import pytest
from waiting import until_value


async def test_a_secret_is_kept_named_and_forgotten(call):
    body = {"values": {"password": "hunter2", "user": "ada"}}
    await call("PUT", "/secrets/{id}", id="n1", body=body, expect=204)
    named = [{"node": "n1", "names": ["password", "user"]}]
    assert await call("GET", "/secrets") == {"secrets": named}
    await call("DELETE", "/secrets/{id}", id="n1", expect=204)
    assert await call("GET", "/secrets") == {"secrets": []}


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
