"""Every remedy carried out and taken back, on workers that run in this process."""

import asyncio

import pytest
from waiting import until, until_value

from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.healing.monitor import ask_replica
from vgd_kernel.features.healing.questions import RunRepairs
from vgd_kernel.model.errors import FlowError

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]

PARSE = """
def handle(msg):
    if msg["payload"] == "jam":
        context.set("jammed", True)
    if context.get("jammed"):
        raise RuntimeError("jammed")
    return {"payload": 10 // msg["payload"]}
"""


def flow(code=PARSE, tab=None, node=None):
    function = {"type": "function", "language": "python", "func": code}
    return [
        {"id": "t", "type": "tab", "label": "Main", **(tab or {})},
        {"id": "n", "z": "t", "name": "parse", "wires": [["out"]], **(node or function)},
        {"id": "out", "type": "debug", "z": "t", "active": True, "wires": []},
    ]


async def test_a_jammed_node_is_reset_on_approval_and_the_next_server_knows_it(plant):
    await plant.deploy(flow())
    await plant.play(7, [1] * 6)
    await plant.play(3, ["jam"] * 6)
    (proposal,) = plant.actions("reset_node")
    assert proposal["sentence"].endswith('This would lose the context of "parse" (jammed).')
    action = await plant.healing.apply(proposal["id"], by="ada")
    assert action["sentence"] in plant.log()
    assert plant.state["healing"]["sentence"] == action["sentence"]
    await plant.play(3, [2] * 6)
    await until(lambda: plant.outputs().count(5) == 18)
    assert plant.actions("reset_node")[0]["outcome"] == "helped"

    await plant.undo(action)  # the node remembers again that it is jammed
    await plant.service.send("plant", "n", {"payload": 1})
    await until(lambda: plant.log().count("\nRuntimeError: jammed") == 18 + 1)
    before = plant.healing.overview()["incidents"]
    await plant.platform.stop()
    await plant.start()
    assert plant.healing.overview()["incidents"] == before


async def test_the_loop_goes_back_from_a_bad_revision_and_a_person_forward_again(plant):
    await plant.deploy(flow())
    await plant.play(7, [1] * 6)
    first = plant.service.rollouts.outcome("plant")
    await until(lambda: first.watched_s > sum(day.down_s for day in first.days.values()))
    await plant.deploy(flow(PARSE.replace("10 //", "'10' //")))
    await plant.play(3, [1] * 6)
    await plant.runs(3)
    assert (await plant.service.revision("plant", 3)).flow == flow()
    assert plant.service.rollouts.history("plant")["revisions"][1]["verdict"] == "rolled back"
    await plant.undo(plant.actions("roll_back")[0])
    await plant.runs(4)
    await plant.play(8, [1] * 6)
    assert plant.state["revision"] == 4
    assert "HealingNeedsPerson" in [a["name"] for a in plant.platform.alerts.overview()["alerts"]]


async def test_a_message_that_fails_among_good_ones_is_set_aside_mended_and_sent_again(plant):
    await plant.deploy(flow())
    await plant.play(2, [1, 0, 1])
    quarantine = plant.healing.quarantine
    first, second = await quarantine.messages("plant")
    assert (first["node_name"], first["msg"]["payload"], first["is_whole"]) == ("parse", 0, True)
    assert first["node_label"] == "parse"
    assert first["reason"].startswith("ZeroDivisionError")
    with pytest.raises(FlowError, match="Cannot read the message"):
        await quarantine.send("plant", first["id"], {"payload": {"$python": "bytes"}})
    await quarantine.send("plant", first["id"], {"payload": 5})
    await until(lambda: 2 in plant.outputs())
    await quarantine.drop("plant", second["id"])
    await plant.healing.set_rule("plant", "set_aside", "forbid", by="ada")
    await plant.play(1, [0])
    assert plant.state["healing"]["set_aside"] == 0


async def test_a_full_dead_letter_queue_alerts_and_holds_the_source_back(plant, monkeypatch):
    monkeypatch.setattr("vgd_kernel.features.healing.store.MAX_QUEUE_BYTES", 5_000_000)
    monkeypatch.setattr("vgd_kernel.features.healing.store.PAGE_SIZE", 2)
    monkeypatch.setattr("vgd_kernel.features.healing.failures.FULL", 1)
    quarantine, large = plant.healing.quarantine, "x" * 3_000_000

    def alerts():
        alerts = plant.platform.alerts.overview()["alerts"]
        return [it["summary"] for it in alerts if it["name"] == "VgdDeadLetterQueueFilling"]

    await plant.deploy(flow())
    await plant.play(1, [large])
    (letter,) = await quarantine.messages("plant")
    assert (letter["is_whole"], letter["msg"]["payload"] == large) == (True, True)
    assert alerts() == ["The dead-letter queue of plant is over half full."]
    await plant.play(1, [large, 0])
    await plant.play(1, [0])
    assert alerts() == ["The dead-letter queue of plant is full."]
    await until(lambda: "queue has no room yet" in plant.state["condition"]["reason"])

    await quarantine.drop("plant", letter["id"])
    await quarantine.collect("plant")
    assert quarantine.counts == {"plant": 3}
    await until(lambda: plant.state["condition"]["state"] == "running")
    await plant.deploy(flow("return None"))
    assert await quarantine.send_all("plant") == {"resent": 3, "skipped": 0}
    await plant.play(1, [])
    assert (quarantine.usage, alerts()) == ({}, [])


async def test_messages_that_keep_failing_do_not_hold_up_monitoring(plant, monkeypatch):
    await plant.deploy(flow())
    await plant.play(1, [0])
    quarantine, fetch, sent = plant.healing.quarantine, plant.healing.quarantine._fetch, []

    async def after_another_failure(copy, stored, room):
        if room and len(sent) < 50:
            sent.append(await plant.service.send("plant", "parse", {"payload": 0}))
            return await until(lambda: fetch(copy, stored, room))
        return await fetch(copy, stored, room)

    monkeypatch.setattr(quarantine, "_fetch", after_another_failure)
    await quarantine.collect("plant")
    assert len(sent) < 50
    monkeypatch.undo()
    await quarantine.collect("plant")
    assert len(await quarantine.messages("plant")) == 1 + len(sent)


async def test_errors_that_a_catch_node_takes_are_the_flows_own_business(plant):
    await plant.deploy([*flow(), {"id": "c", "type": "catch", "z": "t", "wires": [[]]}])
    await plant.play(7, [1] * 6)
    await plant.play(4, [0] * 6)
    assert plant.healing.overview()["incidents"] == []


async def test_the_circuit_to_a_service_that_has_gone_is_opened_on_approval(plant):
    calls = []

    async def answer(reader, writer):
        calls.append(await reader.readuntil(b"\r\n\r\n"))
        if len(calls) == 1 or is_back:
            writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok")
        writer.close()

    is_back = False
    async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
        origin = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        await plant.deploy(flow(node={"type": "http request", "url": f"{origin}/x?key=1"}))
        await plant.play(1, [1])
        await plant.play(3, [1] * 20)
        (proposal,) = plant.actions("open_circuit")
        action = await plant.healing.apply(proposal["id"], by="ada")
        assert (action["state"], action["target"]) == ("done", origin)
        is_back, count = True, len(calls)
        await plant.play(1, [1])
        await until(lambda: "the circuit breaker for" in str(plant.outputs()[-1:]))
        assert len(calls) == count
        await plant.undo(action)
        await plant.play(1, [1])
        await until(lambda: plant.outputs()[-1] == "ok")


async def test_a_limit_is_raised_and_sources_are_paused_until_that_is_undone(plant):
    source = {"id": "i", "type": "inject", "z": "t", "repeat": "0.01", "payloadType": "num",
              "payload": "1", "props": [{"p": "payload"}], "wires": [["n"]]}  # fmt: skip
    other_tab = [
        {"id": "u", "type": "tab"},
        {**source, "id": "j", "z": "u", "wires": [["clock"]]},
        {"id": "clock", "type": "change", "z": "u", "rules": [], "wires": [[]]},
    ]
    await plant.deploy([*flow(tab={"vgd": {"queue": {"limit": 50}}}), source, *other_tab])

    async def limit():
        tabs = (await ask_replica(plant.service, "plant", "heal.report"))["tabs"]
        return next(tab["limit"] for tab in tabs if tab["id"] == "t")

    async def received(node):
        return (await plant.service.ask("plant", "run.metrics", {}))[node]["received"]

    raising = await plant.do("raise_limit", "Main")
    assert await limit() == 100
    await plant.undo(raising)
    assert await limit() == 50

    pausing = await plant.do("pause_source", "Main")
    await plant.handled()
    count, ticks = await received("n"), await received("clock")
    await until_value(lambda: received("clock"), lambda now: now >= ticks + 3)
    assert await received("n") == count
    await plant.undo(pausing)
    await until_value(lambda: received("n"), lambda now: now != count)


async def test_copies_are_restarted_moved_and_scaled_and_workers_added_and_replaced(plant):
    await plant.deploy(flow())

    def workers():
        return [worker["name"] for worker in plant.service.workers()["workers"]]

    async def run_id():
        return (await ask_replica(plant.service, "plant", "heal.report"))["run"]

    home, first_run = plant.state["worker"], await run_id()
    rehearsal = await plant.healing.request("plant", "move_copy", by="ada", dry_run=True)
    assert rehearsal["sentence"].startswith(f'Dry run: would move replica "plant" from {home}')
    assert (await run_id(), plant.actions()) == (first_run, [])
    await plant.do("restart_copy")
    assert (plant.state["worker"], await run_id() == first_run) == (home, False)

    moving = await plant.do("move_copy")
    assert plant.state["worker"] != home
    await plant.undo(moving)
    assert plant.state["worker"] == home
    with pytest.raises(DeploymentStateError, match=r"is undone. This requires a completed"):
        await plant.undo(moving)

    scaling = await plant.do("scale")
    assert len(plant.state["partitions"]) == 2
    await plant.undo(scaling)
    assert len(plant.state["partitions"]) == 1

    adding = await plant.do("add_worker")
    assert workers() == ["w1", "w2", "w3"]
    await plant.undo(adding)
    await until(lambda: workers() == ["w1", "w2"])
    await plant.do("restart_worker")
    await until(lambda: len(workers()) == 2 and home not in workers())
    assert plant.state["state"] == "running"


async def test_what_a_removed_replica_held_goes_to_the_dead_letter_queue(plant, monkeypatch):
    runs, prepare = [], RunRepairs.prepare
    monkeypatch.setattr(RunRepairs, "prepare", lambda *args: runs.append(args[1]) or prepare(*args))
    delay = {"id": "d", "type": "delay", "z": "t", "pauseType": "delay", "timeout": "9999"}
    entries = [{"id": "t", "type": "tab"}, {**delay, "wires": [[]]}]
    await plant.deploy(entries)
    service = plant.platform.deployments
    await service.scale("plant", "main", 2)
    item = service.controller.machine.items["plant"]
    await until(lambda: [copy.phase for copy in item.wanted()] == ["running"] * 2)
    run = runs[-1]
    stored = asyncio.Event()
    run.custody.accept(lambda: run.send("d", {"payload": 7}), stored.set)
    await stored.wait()
    await service.scale("plant", "main", 1)

    async def letters():
        await plant.healing.quarantine.collect("plant")
        return await plant.healing.quarantine.messages("plant")

    (letter,) = await until(letters)
    assert (letter["node"], letter["msg"]["payload"]) == ("d", 7)
    assert "removed" in letter["reason"]
