"""Every change over REST, and every attempt, stands in the audit log."""

from vgd_kernel.features.audit.chain import first_break


async def test_changes_and_refusals_are_noted_and_questions_are_not(call, echo):
    await call("PUT", "/flows/{path}", path="plant.flow.json", body={"flow": echo}, expect=201)
    await call("GET", "/flows")
    await call("DELETE", "/deployments/{name}", name="nothing", expect=404)
    entries = (await call("GET", "/audit"))["entries"]
    assert [(entry["who"], entry["permission"], entry["result"]) for entry in entries] == [
        ("ada", "flows:change", 201),
        ("ada", "deployments:change", 404),
    ]
    assert entries[0]["what"].endswith("/vgd/api/flows/plant.flow.json")
    assert entries[0]["address"] in ("127.0.0.1", "::1")
    assert first_break(entries) is None
    assert (await call("GET", "/audit", query={"after": 1}))["entries"] == entries[1:]


async def test_a_change_has_the_name_of_its_thing_with_before_and_after(call, echo):
    path = "plant.flow.json"
    saved = await call("PUT", "/flows/{path}", path=path, body={"flow": echo}, expect=201)
    job = await call("POST", "/jobs", body={"target": path, "name": "nightly"}, expect=201)
    await call("PATCH", "/jobs/{id}", id=job["id"], body={"retries": {"times": 3}})
    await call("DELETE", "/jobs/{id}", id=job["id"], expect=204)
    for value in ("tulip-time", "crocus-time"):
        await call("PUT", "/secrets/{id}", id="db", body={"values": {"word": value}}, expect=204)
    await call("PUT", "/deployments/{name}", name="pump", body={"flow": echo}, expect=201)
    echo[1]["payload"] = "say crocus-time"
    await call("PUT", "/deployments/{name}", name="pump", body={"flow": echo})
    await call("POST", "/deployments/{name}/stop", name="pump")
    await call(
        "PUT", "/flows/{path}", path=path, body={"flow": echo, "revision": saved["revision"]}
    )

    async def changes(thing):
        query = {"thing": thing, "who": "ada", "since": "last week"}
        rows = (await call("GET", "/audit/changes", query=query))["changes"]
        return [(row["action"], row["before"], row["after"]) for row in rows]

    added, changed, removed = await changes("job nightly")
    assert added == ("added", {}, {"target": path, "name": "nightly", "owner": "ada"}
                     | {"trigger": "on demand"})  # fmt: skip
    assert changed == ("changed", {"retries.times": 0}, {"retries.times": 3})
    assert (removed[0], removed[1]["target"], removed[2]) == ("removed", path, {})
    assert (await changes("secret db"))[1][1:] == (
        {"word": "[hidden]"}, {"word": "[hidden, new value]"},
    )  # fmt: skip
    edit = {"button.payload": "pressed"}, {"button.payload": "say [hidden]"}
    assert (await changes("pump"))[1:] == [
        ("deployed", {"revision": 1, **edit[0]}, {"revision": 2, **edit[1]}),
        ("stopped", {"state": "running"}, {"state": "stopped"}),
    ]
    assert (await changes(path))[1] == ("saved", *edit)
    await call("PUT", "/secrets/{id}", id="in", body={"values": {"pin": "1234"}}, expect=204)
    assert await changes("secret button") == [("set", {}, {"pin": "[hidden]"})]
    entries = (await call("GET", "/audit"))["entries"]
    assert first_break(entries) is None
    assert "-time" not in str(entries)
    await call("GET", "/audit/changes", query={"since": "the flood"}, expect=400)
