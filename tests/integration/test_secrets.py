"""A flow that says its secret in every way it can: nobody reads it, in answers or in files."""

import json
import os
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote

import pytest
from patience import PATIENCE_S
from waiting import wait_until

from vgd_kernel.services.client import Client
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer

pytestmark = pytest.mark.integration

SECRET = 'kö"nig\\7&9 #Mausloch'

TALKATIVE = """
import json
key = env.get("KEY")
print("printed", key)
node.warn("warned of " + key)
node.status({"text": key})
msg["payload"] = {"plain": key, "json": json.dumps(key), key: "a name"}
return msg
"""

FLOW = [
    {"id": "all", "type": "global-config", "env": [{"name": "KEY", "type": "cred", "value": ""}],
     "vgd": {"secrets": ["KEY"]}},
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "once": True, "onceDelay": 0, "props": [],
     "wires": [["says", "fails"]]},
    {"id": "says", "type": "python", "z": "tab", "code": TALKATIVE, "wires": [["out"]]},
    {"id": "fails", "type": "python", "z": "tab", "code": "raise ValueError(env.get('KEY'))",
     "wires": [[]]},
    {"id": "out", "type": "debug", "z": "tab", "name": "out", "complete": "true", "wires": []},
]  # fmt: skip


@pytest.fixture
def client(tmp_path):
    (tmp_path / "files").mkdir()
    variables = {**os.environ, "VGD_STATE_DIR": str(tmp_path / "state")}
    server = HeadlessServer(HeadlessConfig(str(tmp_path / "files"), state=""), variables)
    with Client(server.place.url, server.place.token) as found:
        yield found
    server.close()


def test_a_secret_is_in_no_answer_and_in_no_file(client, tmp_path):
    client.set_secrets("all", {"KEY": SECRET})
    client.save_flow("says.flow.json", FLOW)
    job = client.create_job("says.flow.json", trigger={"kind": "interval", "every_s": 3600})
    client.run_job(job["id"])
    client.deploy("says", FLOW)
    answers = [client.messages("says", "out", wait_s=PATIENCE_S)]
    assert "a name" in str(answers)

    def has_failed():
        (run,) = client.runs(job["id"])
        return run["state"] == "failed"

    wait_until(has_failed)
    answers += [client.runs(job["id"]), client.jobs(), client.status("says")]
    answers += [client.logs("says"), client.deployments()]
    told = json.dumps(answers, ensure_ascii=False)
    files = {}
    for folder, _, names in os.walk(tmp_path):
        for file in filter(Path.is_file, (Path(folder, name) for name in names)):
            with suppress(FileNotFoundError):  # it was being replaced
                files[file] = file.read_bytes()
    assert any(b"printed [secret]" in data for data in files.values())
    for form in (SECRET, json.dumps(SECRET)[1:-1], repr(SECRET)[1:-1], quote(SECRET, safe="")):
        assert form not in told
        assert json.dumps(form, ensure_ascii=False)[1:-1] not in told
        assert [file.name for file, data in files.items() if form.encode() in data] == []
