"""A graph on real workers, which are killed in the middle of a step and during a question."""

import pytest
from servers import host_pid, signal_host, start_platform
from waiting import until, until_value

from vgd_kernel import Flow

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]

NOTE = """import asyncio, os, pathlib
with open("steps.txt", "a") as file:
    print({name!r}, os.getpid(), file=file)
if {name!r} == "slow" and not pathlib.Path("killed").exists():
    await asyncio.Event().wait()
return msg"""


def letter() -> Flow:
    flow = Flow()
    graph = flow.add("inject") >> flow.add("langgraph", id="graph")
    first, slow, last = (
        flow.add("python", code=NOTE.format(name=name)) for name in ("first", "slow", "last")
    )
    ask = graph >> first >> slow >> flow.add("ask a person")
    out = ask >> last >> flow.add("debug", id="out")
    flow.add("ask a person", id="plain") >> out
    flow.group(graph, first, slow, ask, last)
    return flow


@pytest.mark.defaults("ai")
async def test_a_thread_goes_on_at_the_very_node_on_other_workers(tmp_path):
    context = {"state_interval_s": 3600}  # only what is written at once counts
    platform = await start_platform(tmp_path, cluster={"workers": 2}, context=context)
    service, steps = platform.deployments, tmp_path / "steps.txt"
    steps.touch()

    def pid() -> int | None:
        return host_pid(service, "letter")

    async def kill() -> None:
        victim = signal_host(service, "letter")
        await until(lambda: pid() not in (None, victim))

    async def questions(count: int) -> list[dict]:
        return await until_value(
            lambda: service.ask("letter", "person.questions", {}), lambda it: len(it) >= count
        )

    try:
        await service.put("letter", letter().entries())
        await until(pid)
        await service.send("letter", "plain", {"payload": "outside"})
        await service.send("letter", "graph", {"payload": "inside"})
        await until(lambda: "slow" in steps.read_text())
        await questions(1)
        (tmp_path / "killed").touch()
        await kill()
        before = await questions(2)
        await kill()
        assert await questions(2) == before
        for question in before:
            await service.ask("letter", "person.answer", {"id": question["id"], "answer": "yes"})
        journal = service.journal("letter")
        await until(lambda: len(journal.read("debug")) == 2)
        messages = [record.body["msg"] for record in journal.read("debug")]
    finally:
        await platform.stop()
    assert {msg["payload"]: msg["answer"] for msg in messages} == {
        "inside": "yes",
        "outside": "yes",
    }
    names, pids = zip(*map(str.split, steps.read_text().splitlines()), strict=True)
    assert names == ("first", "slow", "slow", "last")
    assert len(set(pids)) == 3
