"""The routes of the Operations panel."""

from waiting import until

NAME = "vgd_flow_queued"


async def test_a_deployed_flow_is_listed_recorded_and_found_again_in_the_past(call, keeper, echo):
    await call("PUT", "/deployments/{name}", name="echo", body={"flow": echo}, expect=201)
    platform = await keeper.get()
    await until(lambda: platform.deployments.describe("echo")["state"] == "running")
    while not (snapshot := await platform.collector.collect()).select(NAME, flow="echo"):
        await call("GET", "/deployments")
    for query in ({}, {"at": snapshot.time_s}):
        (flow,) = (await call("GET", "/operations", query=query))["flows"]
        assert (flow["name"], flow["health"], flow["revision"]) == ("echo", "healthy", 1)
    answer = await call("GET", "/series", query={"name": NAME, "flow": "", "span": 86_400})
    assert (answer["step"], [it["labels"] for it in answer["series"]]) == (240, [{"flow": ""}])
    assert NAME in (await call("GET", "/series"))["names"]

    for odd in ({"end": "1e999", "span": "inf"}, {"span": 0, "points": 0}, {"end": "nan"}):
        await call("GET", "/series", query={"name": NAME, **odd})
    for wrong in ({"statistic": "median"}, {"end": "noon"}, [("name", NAME)] * 21):
        await call("GET", "/series", query=wrong, expect=400)
