"""An agent in a deployment whose worker is killed while it waits for a person."""

import asyncio

import pytest
from model_flows import PATIENCE_S, ModelFlow
from model_server import Call, ModelServer
from steady import signal_host, steady_settings

from vgd_kernel.app import Platform
from vgd_kernel.features.deployments.notebook.portable import portable

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


def refund(order: str, amount: int):
    """Pays money back."""
    return f"paid {amount} for {order}"


async def test_session_and_approval_follow_a_deployment_to_another_worker(tmp_path, eventually):
    running = await Platform(steady_settings(tmp_path, {"workers": 2}), tmp_path).start()
    service = running.deployments

    def worker():
        deployment = service.describe("desk")
        return deployment["worker"] if deployment["state"] == "running" else None

    def answers():
        return [record.body for record in service.journal("desk").read("debug", node="out")]

    try:
        with ModelServer() as server:
            flow = ModelFlow(server.url, "agent")
            flow.add_tool(flow.node(refund), effect="asks")
            server.script("Hello Ada", Call("refund", order="A7", amount=30))
            await service.put("desk", portable(flow, flow.registry, strict=True))
            await eventually(lambda: worker() and len(service.workers()["workers"]) == 2)
            for text in ("I am Ada", "Refund A7"):
                await service.send("desk", "node", {"payload": text, "session": "ada"})
            async with asyncio.timeout(PATIENCE_S):
                while not (questions := await service.ask("desk", "person.questions", {})):
                    await asyncio.sleep(0.05)
            await eventually(answers)  # what a worker has not told yet dies with it

            before = worker()
            signal_host(service, "desk")
            await eventually(lambda: worker() not in (before, None))
            await service.ask("desk", "person.answer", {"id": questions[0]["id"], "answer": "yes"})
            await service.send("desk", "node", {"payload": "Thanks", "session": "ada"})
            await eventually(lambda: len(answers()) == 3, within_s=PATIENCE_S)
    finally:
        await running.stop()
    said = [turn["content"] for turn in server.requests[-1]["messages"] if turn["content"]]
    assert said == ["I am Ada", "Hello Ada", "Refund A7", *["paid 30 for A7"] * 2, "Thanks"]
