"""Messages into and out of a deployment: the form of NaN, and nodes that have a button."""

import json

import pytest

MARKED = {"$vgd": "number", "text": "NaN"}
CODE = "import pandas\nnan = float('nan')\nreturn {'payload': [nan, pandas.DataFrame([[nan]])]}"
FLOW = [
    {"id": "gap", "type": "python", "code": CODE, "wires": [["out"]]},
    {"id": "read", "type": "read table", "wires": [["out"]]},
    {"id": "out", "type": "debug", "wires": []},
]
MESSAGES = "/deployments/{name}/messages"


@pytest.fixture
def deploy(call, jp_ws_fetch):
    async def deployed():
        await call("PUT", "/deployments/{name}", name="d", body={"flow": FLOW}, expect=201)
        socket = await jp_ws_fetch("vgd", "api", "deployments", "d", "stream")
        while not json.loads(await socket.read_message()).get("running"):
            continue
        socket.close()

    return deployed


async def first_debug_value(socket):
    while True:
        for event in json.loads(await socket.read_message()).get("events", ()):
            if event["kind"] == "debug":
                socket.close()
                return event["value"]


@pytest.mark.exhaustive
async def test_nan_is_null_unless_the_marked_form_is_requested(call, deploy, jp_ws_fetch):
    async def open_stream(query):
        return await jp_ws_fetch("vgd", "api", "deployments", "d", "stream", params=query)

    await deploy()
    await call("POST", MESSAGES, name="d", body={"node": "gap"}, expect=202)
    for query, number in (({}, None), ({"numbers": "marked"}, MARKED)):
        (record,) = (await call("GET", MESSAGES, name="d", query={**query, "wait_s": 30}))[
            "messages"
        ]
        replayed = await first_debug_value(await open_stream(query))
        for scalar, table in (record["value"], record["msg"]["payload"], replayed):
            assert (scalar, table["data"]) == (number, [[number]])
    await call("GET", MESSAGES, name="d", query={"numbers": "nan"}, expect=400)


async def test_a_message_reaches_read_table(call, deploy):
    await deploy()
    body = {"node": "read", "msg": {"payload": "k,v\na,1\n"}}
    await call("POST", MESSAGES, name="d", body=body, expect=202)
    (record,) = (await call("GET", MESSAGES, name="d", query={"wait_s": 30}))["messages"]
    assert record["value"]["data"] == [["a", 1]]
