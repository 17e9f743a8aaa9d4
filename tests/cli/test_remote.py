"""Arguments and output of the commands that talk to a server."""

import json

import pytest
from ports import closed_port

from vgd_kernel.cli.main import main
from vgd_kernel.cli.options import read_pairs
from vgd_kernel.cli.remote import can_ask, print_rows, space
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.server_discovery import ServerPlace


def test_pairs_are_read_alone_and_together():
    assert read_pairs(["site=plant-1", "a=1,b=x=y"]) == {"site": "plant-1", "a": "1", "b": "x=y"}


@pytest.mark.parametrize("text", ["site", "=x"])
def test_what_is_no_pair_is_named(text):
    with pytest.raises(FlowError, match="expected KEY=VALUE"):
        read_pairs([text])


ROWS = [{"name": "plant", "worker": None, "labels": {"a": "1"}}, {"name": "x", "worker": "w"}]


def test_a_table_has_a_head_and_a_dash_for_nothing(capsys):
    print_rows(ROWS, ("name", "worker", "labels"), as_json=False)
    lines = [line.split() for line in capsys.readouterr().out.splitlines()]
    assert lines == [["NAME", "WORKER", "LABELS"], ["plant", "-", "a=1"], ["x", "w", "-"]]


def test_json_has_one_whole_object_per_line(capsys):
    print_rows(ROWS, ("name",), as_json=True)
    assert [json.loads(line) for line in capsys.readouterr().out.splitlines()] == ROWS


REFUSED = {"name": "x", "reason": "the worker x is refused"}


class Cluster:
    """A server that has refused a worker."""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        return None

    def cluster(self):
        return {"workers": ROWS, "problem": "", "refused": [REFUSED], "outdated": []}


def test_the_list_of_workers_says_who_is_missing_and_why(monkeypatch, capsys):
    monkeypatch.setattr("vgd_kernel.features.deployments.cli.ps.server", Cluster)
    assert main(["ps", "--workers"]) == 0
    told = capsys.readouterr()
    assert told.out.startswith("NAME")
    assert told.err == "vgd: the worker x is refused\n"


def test_a_deployment_in_parts_is_listed_with_them(monkeypatch, capsys):
    def part(name, replica, state, worker):
        reason = "" if worker else "full"
        return {"name": name, "replica": replica, "state": state, "worker": worker, "running": 2,
                "reason": reason}  # fmt: skip

    alone = {"name": "one", "revision": 1, "state": "running", "worker": "a", "partitions": [{}]}
    alone["overview"] = {"health": "failing", "reason": "errors"}
    parts = [part("main", 0, "running", "a"), part("vision", 1, "waiting", None)]
    split = {"name": "two", "revision": 2, "state": "waiting", "worker": "a", "partitions": parts}
    monkeypatch.setattr(Cluster, "deployments", lambda self: [alone, split], raising=False)
    monkeypatch.setattr("vgd_kernel.features.deployments.cli.ps.server", Cluster)
    assert main(["ps"]) == 0
    lines = [line.split() for line in capsys.readouterr().out.splitlines()][1:]
    assert lines == [
        ["one", "1", "running", "a", "errors"],
        ["two", "2", "waiting", "a", "-"],
        ["main", "2", "running", "a", "-"],
        ["vision", "#1", "2", "waiting", "-", "full"],
    ]


@pytest.mark.parametrize(
    "arguments",
    [["ps"], ["logs", "f"], ["stop", "f"], ["start", "f"], ["send", "f", "n", "1"]],
)
def test_without_a_server_a_command_says_how_to_name_one(arguments, monkeypatch, tmp_path, capsys):
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(tmp_path))
    monkeypatch.delenv("VGD_SERVER_URL", raising=False)
    monkeypatch.delenv("JPY_PARENT_PID", raising=False)
    assert main([*arguments, "--json"]) == 2
    error = json.loads(capsys.readouterr().err)
    assert error["reason"] == "ServerError"
    assert "VGD_SERVER_URL" in error["error"]


def test_a_worker_with_a_wrong_resource_does_not_start(capsys):
    arguments = [
        "worker",
        "--scheduler",
        f"tcp://127.0.0.1:{closed_port()}",
        "--resources",
        "cpu=many",
    ]
    assert main(arguments) == 2
    assert "The resource cpu must be a number, such as 2, but got 'many'" in capsys.readouterr().err


def test_a_space_is_asked_with_the_token_of_the_hub(monkeypatch):
    monkeypatch.setenv("VGD_HUB_SERVICE", "http://127.0.0.1:1/services/vgd")
    monkeypatch.setenv("JUPYTERHUB_API_TOKEN", "t")
    with space("@shared") as client:
        assert client.place == ServerPlace("http://127.0.0.1:1/services/vgd/spaces/@shared/", "t")


def test_without_a_hub_there_are_no_spaces(monkeypatch, capsys):
    monkeypatch.delenv("VGD_HUB_SERVICE", raising=False)
    assert main(["flows", "--space", "@shared", "list"]) == 2
    assert "VGD_HUB_SERVICE" in capsys.readouterr().err


def test_a_command_in_a_notebook_cell_asks_nothing(monkeypatch):
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.delenv("JPY_PARENT_PID", raising=False)
    assert can_ask()
    monkeypatch.setenv("JPY_PARENT_PID", "1")
    assert not can_ask()
