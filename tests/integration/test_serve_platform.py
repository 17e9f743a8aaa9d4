"""``vgd serve`` in a folder keeps its jobs and deployments; other servers of the folder ask it."""

import getpass
import io
import json
from urllib.parse import urlsplit

import psutil
import pytest
from patience import PATIENCE_S
from servers import TOKEN, always_up
from websockets.sync.client import connect

from vgd_kernel.cli.main import main
from vgd_kernel.model.errors import ServerError
from vgd_kernel.services.client import Client
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer
from vgd_kernel.services.server_discovery import is_announced

pytestmark = pytest.mark.integration

HASH = "$2b$04$Zc0c2SQrzv/xMQugXirCVugyNbaRahDfulkvkyfqMwXWcy/ZgQDHO"
"""Of the password ``tulip``."""

ECHO = [
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "payload": "pressed", "payloadType": "str",
     "props": [{"p": "payload"}], "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "active": True, "complete": "payload",
     "targetType": "msg", "wires": []},
]  # fmt: skip


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("plant")
    users = f'[[rights.users]]\nusername = "eve"\npassword = "{HASH}"\nroles = ["viewer"]\n'
    (folder / "vgd.toml").write_text(f'[store]\nstate_dir = "{folder}/state"\n{users}')
    return folder


def test_jobs_and_deployments_of_a_folder_are_those_of_the_process_that_is_always_up(
    folder, monkeypatch, capsys
):
    with always_up(folder) as served, Client(served.api, TOKEN) as standing:
        # 1. a server with the folder, say JupyterLab's, starts later and asks that process
        lab = HeadlessServer(HeadlessConfig(str(folder), state=""))
        with Client(lab.place.url, lab.place.token) as client:
            client.deploy("plant", ECHO)
            assert client.settle("plant", timeout_s=PATIENCE_S)["state"] == "running"
            assert [found["name"] for found in standing.deployments()] == ["plant"]
            with pytest.raises(ServerError, match="nothing"):
                client.deployment("nothing")

            # 2. frames and commands of a canvas go through
            place = urlsplit(lab.place.url)
            stream = f"ws://{place.netloc}{place.path}vgd/api/deployments/plant/stream"
            header = {"Authorization": f"token {lab.place.token}"}
            with connect(stream, additional_headers=header, open_timeout=PATIENCE_S) as socket:
                socket.send(json.dumps({"kind": "command", "command": "press", "node": "in"}))
                frames = (json.loads(text) for text in socket)
                events = (event for frame in frames for event in frame.get("events", ()))
                assert next(event["value"] for event in events if "value" in event) == "pressed"

            # 3. files, secrets and the audit log are there on the command line, too
            monkeypatch.setenv("VGD_SERVER_URL", served.api)
            monkeypatch.setenv("VGD_SERVER_TOKEN", TOKEN)
            monkeypatch.setattr("sys.stdin", io.StringIO("Bl\u00e5haj#2026\n"))
            assert main(["secret", "set", "n1", "password"]) == 0
            monkeypatch.setattr("sys.stdin", io.StringIO("first line\nsecond line\n"))
            assert main(["secret", "set", "shop"]) == 0
            assert main(["secret", "set", "shop"]) == 0  # the input has ended
            assert main(["secret", "rm", "n1", "--json"]) == 0
            (folder / "echo.flow.json").write_text(json.dumps(ECHO))
            assert main(["flows", "put", str(folder / "echo.flow.json"), "copy.flow.json"]) == 0
            assert main(["flows", "get", "copy.flow.json"]) == 0
            assert main(["audit", "--json"]) == 0
            printed = capsys.readouterr().out
            assert "Bl\u00e5haj" not in printed
            assert 'Stored the secret "password" of node "n1" (1 line).\n' in printed
            assert 'Stored the secret "shop" (2 lines).' in printed
            assert "Refer to it in a flow as ${secret:shop}." in printed
            assert 'The value was empty, so the secret "shop" is now unset.' in printed
            assert '"permission": "secrets:change"' in printed
            assert f'"who": "{getpass.getuser()}"' in printed

            client.deploy("plant", ECHO, sandbox=True)
            for verb in ("grant", "revoke"):
                assert main(["sandbox", verb, "plant", "--host", "plant.example", "--json"]) == 0
                hosts = json.loads(capsys.readouterr().out)["hosts"]
                assert hosts == (["plant.example"] if verb == "grant" else [])
            assert main(["sandbox", "show", "plant"]) == 0
            assert "Sandbox: on" in capsys.readouterr().out

            # 4. users with a password have the roles of the settings
            with Client(served.api.replace("://", "://eve:tulip@")) as eve:
                assert "deployments:read" in eve.me()["permissions"]
                with pytest.raises(ServerError, match="deployments:change"):
                    eve.remove("plant")
            with Client(served.api.replace("://", "://eve:rose@")) as stranger:
                assert not stranger.answers()

            # 5. its log tells how jobs ended
            job = client.create_job(str(folder / "echo.flow.json"), notify=[{"to": "log"}])["id"]
            failing = {"id": "out", "type": "python", "z": "tab", "code": "1 / 0", "wires": []}
            for last in (failing, ECHO[-1]):
                (folder / "echo.flow.json").write_text(json.dumps([*ECHO[:-1], last]))
                client.wait_run(job, client.run_job(job)["id"], timeout_s=PATIENCE_S)
            served.next_line("[error] The job echo failed; ")
            served.next_line("[info] The job echo recovered; ")

            with pytest.raises(ServerError, match="Invalid cron expression"):
                client.create_job("echo.flow.json", trigger={"kind": "cron", "cron": "99 * * * *"})

            # 6. every command gives the same verdict on a source that cannot start
            watch = {"id": "w", "type": "watch", "z": "tab", "files": "inbox", "wires": [["out"]]}
            (folder / "mail.flow.json").write_text(json.dumps([*ECHO, watch]))
            deploy = ["deploy", str(folder / "mail.flow.json"), "--wait", str(PATIENCE_S)]
            for command, code in ((deploy, 1), (["start", "mail"], 1), (["ps"], 0), (["top"], 0)):
                assert main(command) == code
                (row,) = (row for row in capsys.readouterr().out.splitlines() if row[:4] == "mail")
                assert "degraded" in row
                assert 'Node "inbox (w)" (watch) could not start' in row
            assert client.deployment("mail")["state"] == "running"
            (folder / "inbox").mkdir()
            assert main(deploy) == 0
            client.remove("mail")

            # 7. when the process ends, the other server takes over what it kept
            client.stop("plant")
            served.end()
            assert "POST" not in str(served.lines), "who asked was told"
            assert "did not start" not in str(served.lines), "a restart would hide that"
            assert [found["name"] for found in client.deployments()] == ["plant"]
        lab.close()


@pytest.mark.long
def test_the_process_for_jobs_and_deployments_is_restarted_after_it_exits(tmp_path):
    with always_up(tmp_path) as served, Client(served.api, TOKEN) as client:
        assert client.deployments() == []
        (child,) = psutil.Process(served.process.pid).children()
        child.terminate()
        served.next_line("exited with code 0")
        served.next_line("Jobs and deployments: ")
        assert is_announced(tmp_path.resolve())
