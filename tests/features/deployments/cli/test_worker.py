"""``vgd worker install``, ``uninstall`` and ``status``; no unit leaves the test's folder."""

import json
import shutil
import subprocess
import time

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.features.deployments.worker.status_file import StatusFile

WORKER = ["tcp://127.0.0.1:8786", "--name", "edge 1", "--label", 'note=50% of "$HOME"; \\']


@pytest.fixture(autouse=True)
def machine(tmp_path, monkeypatch):
    """Have a systemctl and a loginctl that only write down how they were called."""
    for name in ("systemctl", "loginctl"):
        (tmp_path / name).write_text(f'#!/bin/sh\necho {name} "$@" >> {tmp_path}/calls\n')
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.chdir(tmp_path)


ANALYZE = shutil.which("systemd-analyze")


@pytest.mark.integration
@pytest.mark.skipif(not ANALYZE, reason="needs systemd-analyze")
@pytest.mark.parametrize("scope", ["--system", "--user"])
def test_systemd_finds_nothing_wrong_with_the_unit(tmp_path, scope):
    assert main(["worker", "install", scope, "--scheduler", *WORKER, "--unit-folder=units"]) == 0
    command = [ANALYZE, "verify", "--man=no", tmp_path / "units/vgd-worker-edge-1.service"]
    verified = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (verified.returncode, "vgd-worker" in verified.stderr) == (0, False), verified.stderr
    assert not (tmp_path / "calls").exists()


@pytest.mark.integration
def test_a_service_of_the_user_is_started_for_every_boot_and_removed_again(tmp_path):
    unit = tmp_path / "config/systemd/user/vgd-worker-edge-1.service"
    assert main(["worker", "install", "--user", "--scheduler", *WORKER]) == 0
    assert r'"--name=edge 1" "--label=note=50%% of \"$$HOME\"; \\"' in unit.read_text()
    assert f"Environment=VGD_STATE_DIR={tmp_path}/state\n" in unit.read_text()
    assert [main(["worker", "uninstall", "--user", "--name=edge 1"]) for _ in "12"] == [0, 2]
    assert not unit.exists()
    calls = (tmp_path / "calls").read_text().splitlines()
    assert [call for call in calls if "daemon-reload" not in call] == [
        f"systemctl --user enable {unit.name}",
        f"systemctl --user restart {unit.name}",
        "loginctl enable-linger",
        f"systemctl --user disable --now {unit.name}",
    ]


def test_printing_changes_nothing_and_shows_no_secret(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("VGD_CREDENTIAL_SECRET", "hunter2")
    monkeypatch.setenv("SUDO_USER", "pi")
    assert main(["worker", "install", "--system", "--print", "--join=TOKEN@hub:8790"]) == 0
    out, err = capsys.readouterr()
    assert "worker --join=TOKEN@hub:8790\n" in out
    assert "User=pi\n" in out
    assert "hunter2" not in out + err
    assert "VGD_CREDENTIAL_SECRET is not passed to the service" in err
    assert sorted(path.name for path in tmp_path.iterdir()) == ["loginctl", "systemctl"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("words", "text"),
    [
        (["install", "--user"], "No scheduler is configured"),
        (["install", "--user", "--scheduler", *WORKER, "--label=a=1\nUser=b"], "control character"),
        (["instal"], "Use install, uninstall, status"),
    ],
)
def test_what_is_wrong_is_refused_before_anything_is_written(tmp_path, capsys, words, text):
    assert main(["worker", *words]) == 2
    assert text in capsys.readouterr().err
    assert not (tmp_path / "config").exists()


@pytest.mark.integration
def test_without_systemd_nothing_is_written(tmp_path, capsys):
    (tmp_path / "systemctl").unlink()
    assert main(["worker", "install", "--user", "--scheduler", *WORKER]) == 2
    assert "--print` shows the service" in capsys.readouterr().err
    assert not (tmp_path / "config").exists()


def test_a_unit_of_somebody_else_is_left_alone(tmp_path):
    (tmp_path / "vgd-worker-edge-1.service").write_text("[Unit]\n")
    for verb in ("install", "uninstall"):
        assert main(["worker", verb, "--unit-folder=.", "--scheduler", *WORKER]) == 2
    assert (tmp_path / "vgd-worker-edge-1.service").read_text() == "[Unit]\n"


def test_status_says_what_runs_since_when_and_whom_the_worker_heard(tmp_path, capsys):
    assert main(["worker", "status"]) == 1
    home, day_ago = tmp_path / "state/workers/cluster/edge", time.time() - 86400
    home.mkdir(parents=True)
    flow = {"name": "pump", "revision": 3, "since": day_ago, "when_alone": "here", "problems": []}
    facts = {
        "name": "edge", "address": "10.0.0.2:1", "labels": {}, "is_alone": True, "problems": [],
        "certificate_until": day_ago, "flows": [{**flow, "is_resumed": True, "is_held": False}],
    }  # fmt: skip
    StatusFile(home).write(facts, {"heard": {"server": "hub at 10.0.0.1", "at": day_ago}})
    assert main(["worker", "status"]) == 0
    out = " ".join(capsys.readouterr().out.split())
    assert "hub at 10.0.0.1, last seen 2" in out
    assert "pump 3 running, started from disk 2" in out
    assert out.endswith("(24 h ago) run here, always")

    report = json.loads((home / "status.json").read_text())
    (home / "status.json").write_text(json.dumps({**report, "birth": -1}))  # its id was used again
    assert main(["worker", "status"]) == 1
    assert "edge is not running" in capsys.readouterr().out


def test_the_service_gets_certificates_and_proxies_but_no_password(monkeypatch, capsys):
    variables = {
        "SSL_CERT_FILE": "/etc/plant/ca.pem",
        "HTTPS_PROXY": "http://proxy.invalid:3128",
        "no_proxy": "localhost",
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("http_proxy", "ann:hunter2@proxy.invalid:3128")
    assert main(["worker", "install", "--user", "--print", "--join=TOKEN@hub.invalid:8790"]) == 0
    out, err = capsys.readouterr()
    for name, value in variables.items():
        assert f"Environment={name}={value}\n" in out
    assert "hunter2" not in out + err
    assert "http_proxy is not passed to the service" in err
