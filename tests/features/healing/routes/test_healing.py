"""Healing over REST, by the command and from Python."""

import asyncio
import json

import pytest
from waiting import until

from vgd_kernel.cli.main import main
from vgd_kernel.cli.remote import talking_to
from vgd_kernel.features.deployments.notebook.deployment import Deployment
from vgd_kernel.features.healing.notebook import deployment_methods as notebook_healing
from vgd_kernel.features.monitoring.series.overview import overview_now
from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.client import Client
from vgd_kernel.services.telemetry.snapshot import Snapshot

LIST = "/deployments/{name}/set-aside"
FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "n", "type": "json", "name": "<parse>", "z": "t", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "t", "active": True, "wires": []},
]


@pytest.fixture
def failing(call, keeper):
    """Return what deploys the flow and has it fail on some payloads; it gives the platform."""

    async def prepare(*payloads):
        await call("PUT", "/deployments/{name}", name="plant", body={"flow": FLOW}, expect=201)
        platform = await keeper.get()
        await until(lambda: platform.deployments.describe("plant")["state"] == "running")
        await platform.collector.collect()
        for payload in payloads:
            await platform.deployments.send("plant", "n", {"topic": "t", "payload": payload})
        while platform.healing.quarantine.counts.get("plant", 0) < len(payloads):
            await platform.collector.collect()
        return platform

    return prepare


async def test_incidents_actions_rules_and_messages_over_rest(call, failing):
    await failing("{", "[")
    overview = await call("GET", "/healing", query={"flow": "plant"})
    assert [incident["kind"] for incident in overview["incidents"]] == ["poison"]
    assert (await call("GET", "/deployments/{name}", name="plant"))["healing"]["set_aside"] == 2
    first, second = (await call("GET", LIST, name="plant"))["messages"]
    one = {"template": LIST + "/{message}", "name": "plant"}
    sent = await call("POST", **one, message=first["id"], body={"msg": {"payload": "{}"}})
    assert sent == {"node": "n"}
    await call("DELETE", **one, message=second["id"], expect=204)
    for message in (second["id"], "x", 10**30):
        await call("POST", **one, message=message, expect=404)

    restart = {"flow": "plant", "remedy": "restart_node"}
    refused = await call("POST", "/healing/actions", body=restart, expect=400)
    assert refused["message"] == (
        "No target was specified. Specify exactly one of: <parse>, msg.payload (out)."
    )
    await call("POST", "/healing/actions", body=restart | {"flow": "none"}, expect=404)
    await call("POST", "/healing/actions", body=restart | {"remedy": "pray"}, expect=400)
    action = await call("POST", "/healing/actions", body=restart | {"target": "<parse>"})
    assert action["sentence"] == 'Restarted node "<parse>" because ada requested it.'
    await call("POST", "/healing/actions/{action}/apply", action=action["id"], expect=409)
    await call("POST", "/healing/actions/{action}/undo", action=action["id"])
    await call("POST", "/healing/actions/{action}/undo", action="9" * 5000, expect=404)

    rule = {"flow": "plant", "remedy": "scale", "mode": "forbid"}
    assert await call("PUT", "/healing/rules", body=rule) == {"rules": [rule | {"by": "ada"}]}
    assert await call("PUT", "/healing/rules", body=rule | {"mode": "default"}) == {"rules": []}
    await call("PUT", "/healing/rules", body=rule | {"flow": "none"}, expect=404)


@pytest.mark.exhaustive
async def test_the_status_mentions_dead_letters_only_while_there_are_some(failing):
    platform = await failing("{")
    queues = platform.healing.quarantine

    def status():
        return platform.deployments.describe("plant")["healing"]

    await until(lambda: status()["sentence"].startswith("Moved the failed messages"))
    [letter] = await queues.messages("plant")
    await queues.send("plant", letter["id"], {"payload": "{}"})
    assert status() == {"sentence": "", "incidents": 0, "set_aside": 0}

    await platform.deployments.send("plant", "n", {"payload": "["})
    while not status()["set_aside"]:
        await queues.collect("plant")
    assert status()["incidents"] == 1


@pytest.mark.exhaustive
async def test_the_list_of_deployments_counts_dead_letters_instead_of_quoting_the_first(failing):
    platform = await failing("{", "[")
    deployments = platform.deployments
    await until(lambda: deployments.describe("plant")["healing"]["sentence"].startswith("Moved"))
    quiet = Snapshot(0.0, [])  # the share of errors is a cause of its own
    [row] = overview_now(quiet, deployments.all(), [])["flows"]
    assert row["reason"] == "Its dead-letter queue has 2 messages."
    alert = {"state": "firing", "silenced": False, "severity": "warning", "summary": "It is slow."}
    alerts = [alert | {"labels": {"flow": "plant"}}]
    assert overview_now(quiet, deployments.all(), alerts)["flows"][0]["reason"] == "It is slow."


@pytest.mark.exhaustive
async def test_the_command_and_python_show_and_mend_the_same(
    failing, jp_serverapp, jp_http_port, jp_base_url, capsys, monkeypatch
):
    platform = await failing("{", "[")
    url = f"http://127.0.0.1:{jp_http_port}{jp_base_url}"

    def vgd_heal(*arguments):
        assert main(["heal", *arguments]) == 0
        return capsys.readouterr().out

    def use(client):
        assert "1.1  Moved the failed messages to the dead-letter queue because" in vgd_heal()
        assert vgd_heal("do", "plant", "scale", "--dry-run").startswith("Dry run: would scale")
        assert "forbid" in vgd_heal("forbid", "roll_back", "--flow", "plant")
        first = json.loads(vgd_heal("messages", "plant", "--json").splitlines()[0])
        assert len(vgd_heal("resend", "plant", str(first["id"]), '"[1]"').splitlines()) == 2

        monkeypatch.setattr(notebook_healing, "connect", lambda: client)
        healing = Deployment("plant").healing
        (row,) = healing.set_aside()
        row["msg"]["payload"] = "[2]"
        healing.resend(row)
        healing.undo(healing.do("restart_node", "n"))
        assert "Restarted node &quot;&lt;parse&gt;&quot;" in healing._repr_html_()
        with pytest.raises(ServerError, match="it requires an earlier healthy revision"):
            healing.do("roll_back")

    client = Client(url, jp_serverapp.identity_provider.token)
    with client, talking_to(lambda: client.place):
        await asyncio.to_thread(use, client)
    journal = platform.deployments.journal("plant")
    await until(lambda: len(journal.read("debug")) == 2)
    outputs = [(r.body["msg"]["topic"], r.body["msg"]["payload"]) for r in journal.read("debug")]
    assert outputs == [("t", [1]), ("t", [2])]


async def test_all_failed_messages_of_a_node_are_resent_once_and_in_order(
    call, failing, jp_serverapp, jp_http_port, jp_base_url, capsys, tmp_path, monkeypatch
):
    monkeypatch.setattr("vgd_kernel.services.dead_letters.MAX_BYTES", 1_000_000)
    payloads = [f"reading-{number}" for number in range(120)]
    platform = await failing("x" * 1_100_000, *payloads)
    assert await call("POST", LIST, name="plant", body={"node": "out"}) == {
        "resent": 0,
        "skipped": 0,
    }
    await call("POST", LIST, name="plant", body={"node": "none"}, expect=404)

    # They fail again, and return to the queue.
    url = f"http://127.0.0.1:{jp_http_port}{jp_base_url}"
    client = Client(url, jp_serverapp.identity_provider.token)
    with client, talking_to(lambda: client.place):
        assert await asyncio.to_thread(main, ["heal", "resend-all", "plant", "<parse>"]) == 1
    assert capsys.readouterr().out.startswith("Resent 120 messages. Skipped 1, because")

    log = tmp_path / "log"
    writer = FLOW[1] | {"type": "file", "filename": str(log), "appendNewline": True}
    await platform.deployments.put("plant", [FLOW[0], writer, FLOW[2]])
    await platform.deployments.controller.settled("plant")
    await until(lambda: platform.deployments.describe("plant")["state"] == "running")
    answers = await asyncio.gather(*(call("POST", LIST, name="plant", body={}) for _ in range(2)))
    assert sum(answer["resent"] for answer in answers) == 120
    await until(lambda: log.exists() and log.read_text().split() == payloads)
    assert platform.healing.quarantine.counts == {"plant": 1}
