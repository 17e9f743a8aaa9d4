"""``vgd ca`` as it is typed."""

import json

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.features.deployments.own_authority import secure_space
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.settings import read_settings


@pytest.fixture(autouse=True)
def state(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.chdir(tmp_path)
    return tmp_path / "state" / "security"


def test_an_authority_is_made_issues_lists_and_revokes(state, tmp_path, capsys):
    assert main(["ca", "init"]) == 0
    assert "VGD_LISTEN=ADDRESS" in capsys.readouterr().out
    assert Identity(state / "identity").role == "server"
    assert main(["ca", "issue", "edge-1", "--role", "worker", "--days", "1"]) == 0
    assert "edge-1 contains the identity of the worker edge-1. Copy it" in capsys.readouterr().out
    assert Identity(tmp_path / "edge-1").name == "edge-1"
    assert main(["ca", "revoke", "edge-1"]) == 0
    assert capsys.readouterr().out == "revoked 1 for edge-1\n"
    assert main(["ca", "--json", "list"]) == 0
    rows = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    assert [(row["role"], row["state"]) for row in rows] == [
        ("server", "valid"),
        ("worker", "revoked"),
    ]


def test_init_takes_over_the_authority_that_a_space_has_created(state, tmp_path):
    secure_space(read_settings(tmp_path))
    serial = Identity(state / "identity").peer.serial
    secure_space(read_settings(tmp_path))
    assert main(["ca", "init", "--domain", "other"]) == 2
    assert main(["ca", "init"]) == 0
    assert Identity(state / "identity").peer.serial == serial
    assert main(["ca", "init"]) == 2


def test_a_token_is_printed_as_the_command_that_uses_it(state, capsys):
    main(["ca", "init"])
    assert main(["ca", "token", "edge-1"]) == 2
    assert "Start the server with VGD_LISTEN=ADDRESS" in capsys.readouterr().err
    Authority(state / "authority").note_address("10.0.0.1:8790")
    assert main(["ca", "token", "edge-1"]) == 0
    command, _, invitation = capsys.readouterr().out.rpartition(" ")
    assert command == "vgd worker --join"
    assert invitation.strip().endswith("@10.0.0.1:8790")
    main(["ca", "token", "me", "--role", "client"])
    assert capsys.readouterr().out.startswith("vgd ca join ")


def test_without_an_authority_the_first_command_is_named(capsys):
    assert main(["ca", "list"]) == 2
    assert "`vgd ca init`" in capsys.readouterr().err


def test_a_worker_says_what_to_run_before_it_speaks_to_another_machine(capsys):
    assert main(["worker", "--scheduler", "tcp://192.0.2.1:8786"]) == 2
    told = capsys.readouterr().err
    assert "`vgd ca token NAME`" in told
    assert "`vgd worker --join`" in told
    assert main(["worker"]) == 2
    assert "Pass --scheduler ADDRESS, or --join" in capsys.readouterr().err
