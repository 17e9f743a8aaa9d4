"""An A2A task and a dead letter in a deployment whose worker is killed."""

import pytest
from a2a_agent import Agent
from counterparts import calling, serving
from servers import signal_host, start_platform
from waiting import until

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


@pytest.mark.defaults("agents")
async def test_a_task_and_a_dead_letter_follow_a_deployment_to_another_worker(tmp_path):
    running, agent = await start_platform(tmp_path, cluster={"workers": 2}), Agent()
    service = running.deployments

    def worker():
        deployment = service.describe("crier")
        return deployment["worker"] if deployment["state"] == "running" else None

    def answers():
        return [
            record.body["value"] for record in service.journal("crier").read("debug", node="out")
        ]

    async def listed(question, **args):
        return await until(lambda: service.ask("crier", question, args))

    try:
        with serving(agent.app) as url:
            flow = calling("a2a send", ("agent", "a2a agent", {"url": url, "look_every": 0.05}))
            await service.put("crier", flow.entries())
            await until(lambda: worker() and len(service.workers()["workers"]) == 2)
            agent.status = 401
            await service.send("crier", "node", {"payload": "again"})
            (letter,) = await listed("calls.letters")
            agent.status = 0
            await service.send("crier", "node", {"payload": "wait"})
            await listed("node.read", node="node", name="tasks")

            before = worker()
            signal_host(service, "crier")
            await until(lambda: worker() not in (before, None))
            agent.may_end.set()
            assert await listed("calls.again") == [letter["id"]]
            await until(lambda: len(answers()) == 2)
            assert sorted(answers()) == ["AGAIN", "WAIT"]
    finally:
        await running.stop()
    assert [text for text, *_ in agent.heard] == ["wait", "again"]
