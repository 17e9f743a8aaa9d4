"""``vgd diff`` and ``vgd merge`` on files, and as git's merge driver."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.model import FlowDocument

BASE = [
    {"id": "a", "type": "inject", "name": "start", "z": "t", "x": 1, "y": 1, "wires": [["b"]]},
    {"id": "b", "type": "debug", "name": "out", "z": "t", "x": 2, "y": 2, "wires": []},
]


def flow(**names):
    return [{**entry, "name": names.get(entry["id"], entry["name"])} for entry in BASE]


@pytest.fixture
def files(tmp_path):
    def write(**flows):
        paths = []
        for name, entries in flows.items():
            path = tmp_path / f"{name}.flow.json"
            path.write_text(FlowDocument(entries).to_json(), "utf-8")
            paths.append(str(path))
        return paths

    return write


def read(path):
    return {entry["id"]: entry for entry in json.loads(Path(path).read_text("utf-8"))}


def test_a_difference_is_told_field_by_field(files, capsys):
    assert main(["diff", *files(one=BASE, two=[flow(a="begin")[0]])]) == 1
    told = capsys.readouterr().out
    assert "~ inject begin\n    name: 'start' -> 'begin'\n" in told
    assert "- debug out\n" in told


def test_flows_that_are_the_same_differ_in_nothing(files, capsys):
    assert main(["diff", "--json", *files(one=BASE, two=BASE)]) == 0
    assert capsys.readouterr().out == ""


def test_changes_that_do_not_meet_are_merged_into_ours(files):
    base, ours, theirs = files(base=BASE, ours=flow(a="ours"), theirs=flow(b="theirs"))
    assert main(["merge", base, ours, theirs]) == 0
    assert {id: entry["name"] for id, entry in read(ours).items()} == {"a": "ours", "b": "theirs"}


def test_a_conflict_keeps_ours_is_told_and_can_be_favored_away(files, capsys):
    base, ours, theirs = files(base=BASE, ours=flow(a="ours"), theirs=flow(a="theirs"))
    assert main(["merge", base, ours, theirs]) == 1
    assert read(ours)["a"]["name"] == "ours"
    assert "ours.name: ours 'ours', theirs 'theirs'" in capsys.readouterr().err
    assert main(["merge", base, ours, theirs, "--favor", "theirs", "--output", "-"]) == 0
    assert json.loads(capsys.readouterr().out)[0]["name"] == "theirs"


def test_git_merges_flow_files_by_it(tmp_path):
    def git(*arguments, check=True):
        who = ["-c", "user.name=a", "-c", "user.email=a@b", "-c", "init.defaultBranch=main"]
        command = ["git", *who, *arguments]
        return subprocess.run(command, cwd=tmp_path, check=check, capture_output=True, text=True)

    def commit(entries, message):
        (tmp_path / "x.flow.json").write_text(FlowDocument(entries).to_json(), "utf-8")
        git("commit", "-qam", message)

    git("init", "-q")
    driver = f"{sys.executable} -m vgd_kernel.cli.main merge %O %A %B"
    git("config", "merge.flow.driver", driver)
    (tmp_path / ".gitattributes").write_text("*.flow.json merge=flow\n")
    (tmp_path / "x.flow.json").write_text("[]\n")
    git("add", ".")
    commit(BASE, "base")
    git("checkout", "-qb", "theirs")
    commit(flow(b="theirs"), "theirs")
    git("checkout", "-q", "main")
    commit(flow(a="ours"), "ours")
    git("merge", "-q", "theirs", "-m", "merged")
    merged = read(tmp_path / "x.flow.json")
    assert [merged["a"]["name"], merged["b"]["name"]] == ["ours", "theirs"]


def test_a_difference_names_nodes_and_adds_ids_only_to_shared_names(files, capsys):
    def node(digit, type, name="", wires=()):
        return {"id": digit * 16, "type": type, "name": name, "x": 1, "y": 1, "wires": [[*wires]]}

    same = [node("2", "change", "clean"), node("3", "debug", "out"), node("4", "debug", "out")]
    before = [node("1", "inject", wires=["2" * 16]), *same]
    after = [node("1", "inject", wires=["3" * 16]), *same]
    paths = files(one=before, two=after)
    main(["diff", *paths])
    assert (
        capsys.readouterr().out
        == f"~ inject timestamp\n    wires: [['clean']] -> [['out ({'3' * 16})']]\n"
    )
    main(["diff", "--json", *paths])
    assert json.loads(capsys.readouterr().out)["fields"][0]["after"] == [["3" * 16]]
