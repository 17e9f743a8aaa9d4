"""Texts that were cut through an emoji, over REST."""


async def test_a_flow_may_hold_half_a_character(call, echo):
    where = {"name": "plant"}
    flow = [*echo, {"id": "cut", "type": "tab", "label": "Plan \ud83d"}]
    await call("PUT", "/deployments/{name}", **where, body={"flow": flow}, expect=201)
    revision = await call("GET", "/deployments/{name}/revisions/{revision}", **where, revision=1)
    assert revision["flow"][-1]["label"] == "Plan \ufffd"
