"""``vgd mcp`` on a real server, driven by a flow as an assistant would."""

from __future__ import annotations

import asyncio
import json
import sys

import pytest
from counterparts import calling, error_of, result_of
from mcp import Client as McpClient
from waiting import wait_until

from vgd_kernel.cli.main import main
from vgd_kernel.features.assistants.tools import PlatformServer
from vgd_kernel.services.client import Client

pytestmark = pytest.mark.integration

FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "in", "type": "inject", "z": "t", "wires": [["f"]]},
    {"id": "f", "type": "python", "z": "t", "wires": [["out"]],
     "code": "node.warn('seen'); return {'payload': msg['payload'] * 2}"},
    {"id": "out", "type": "debug", "z": "t", "name": "doubled", "wires": []},
]  # fmt: skip


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    (tmp_path / "flows").mkdir()
    return tmp_path / "flows"


@pytest.mark.defaults("assistants")
def test_an_assistant_writes_checks_runs_deploys_and_reads(home):
    with Client.embedded(home) as platform:
        variables = {"VGD_SERVER_URL": platform.url}
        server = {
            "command": f"'{sys.executable}' -m vgd_kernel.cli.main mcp",
            "variables": variables,
        }
        server |= {"login": "key", "header": "VGD_SERVER_TOKEN", "secret": platform.place.token}
        with calling("mcp tool", ("server", "mcp server", server)).run() as run:

            def use(tool, **arguments):
                result = result_of(run, arguments, tool=tool)
                assert "error" not in result, result["error"]["message"]
                return json.loads(result["payload"])

            assert "payload" in use("describe_node_type", type="inject")["schema"]["properties"]
            assert "mcp tool" in use("list_node_types")
            wrong = [*FLOW, {"id": "x", "type": "nonsense", "z": "t"}]
            assert "nonsense" in use("check_flow", flow=wrong)["problems"][0]
            refusal = error_of(run, {"name": "a", "flow": wrong}, tool="deploy_flow")
            assert "nonsense" in refusal["message"]
            use("save_flow", path="a.flow.json", flow=FLOW)
            assert use("read_flow", path=use("list_flows")[0]["path"])["flow"][0]["id"] == "t"
            ran = use("run_flow", path="a.flow.json", parameters={"payload": 4})
            assert (ran["state"], ran["results"]) == ("succeeded", {"doubled": 8})
            assert use("describe_node_type", type="mqtt in")["when_omitted"] == {"datatype": "utf8"}
            group = {"id": "g", "type": "group rows", "z": "t", "groupBy": ["a"]}
            assert "groupBy" in use("check_flow", flow=[*FLOW, group])["problems"][0]
            use("save_flow", path="b.flow.json", flow=[*FLOW, group | {"summaries": "avg"}])
            ran = use("run_flow", path="b.flow.json", parameters={"payload": 4})
            assert (ran["state"], "was skipped" in ran["error"]) == ("failed", True)
            assert use("deploy_flow", name="a", path="a.flow.json")["state"] == "running"
            use("send_message", name="a", node="f", payload=5)
            assert wait_until(lambda: use("read_messages", name="a"))[0]["value"] == 10
            assert "seen" in [line["text"] for line in use("read_logs", name="a")]
            assert use("deployment_status", name="a")["nodes"]
            use("stop_deployment", name="a")
            assert [each["desired"] for each in use("list_deployments")] == ["stopped"]


def test_a_viewer_is_offered_no_more_and_gets_no_more_than_a_viewer_may(home, monkeypatch):
    monkeypatch.setenv("VGD_DEFAULT_ROLES", "viewer")

    async def visit(place, **options):
        server = PlatformServer(lambda: Client(place.url, place.token), **options)
        async with McpClient(server) as client:
            tools = (await client.list_tools()).tools
            result = await client.call_tool("deploy_flow", {"name": "a", "flow": FLOW})
        return {tool.annotations.read_only_hint for tool in tools}, result.content[0].text

    with Client.embedded(home) as platform:
        only_read, refusal = asyncio.run(visit(platform.place))
        assert (only_read, platform.deployments()) == ({True}, [])
        assert "deployments:change" in refusal
    assert "is not responding" in asyncio.run(visit(platform.place))[1]
    assert asyncio.run(visit(platform.place, is_read_only=True))[0] == {True}


def test_the_help_says_how_to_register_it(capsys):
    with pytest.raises(SystemExit):
        main(["mcp", "--help"])
    assert "  claude mcp add vgd -- vgd mcp" in capsys.readouterr().out
