"""A stored deployment keeps its rights until the platform's setting confines it."""

import pytest
from servers import start_platform
from waiting import until

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]

FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "read", "type": "python", "z": "t", "wires": [["out"]],
     "code": "with open(msg['payload']) as file:\n    return {'payload': file.read()}"},
    {"id": "catch", "type": "catch", "z": "t", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "t", "complete": "true", "wires": []},
]  # fmt: skip


async def test_a_deployment_is_confined_when_the_setting_is_raised(tmp_path):
    (tmp_path / "plan.txt").write_text("the plan")

    async def answer_with(confine: str, word: str) -> None:
        platform = await start_platform(
            tmp_path, cluster={"workers": 1}, sandbox={"confine": confine}
        )
        service = platform.deployments
        try:
            if not confine:
                await service.put("reader", FLOW)
            await until(lambda: service.describe("reader")["state"] == "running")
            await service.send("reader", "read", {"payload": str(tmp_path / "plan.txt")})
            journal = service.journal("reader")
            await until(lambda: any(word in str(r.body) for r in journal.read("debug")))
        finally:
            await platform.stop()

    await answer_with("", "the plan")
    await answer_with("deployments", "sandbox-files")
