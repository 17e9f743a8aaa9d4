"""``vgd check`` prints one line for each missing package, and notes for what needs no action."""

import json
import sys
from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.model.errors import FlowInvalidError, RunFailedError

ADVICE = "`vgd palette add node-red-dashboard`"


def nodes(*types):
    return [{"id": f"{type}{at}", "type": type, "wires": []} for at, type in enumerate(types)]


WIDGETS = nodes("ui_button", "ui_button", "ui_text", "ui_chart", "ui_gauge")


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def run(entries, *options):
        Path("f.json").write_text(json.dumps(entries))
        return main(["check", "f.json", *options]), capsys.readouterr().out.splitlines()

    return run


def test_each_missing_package_has_one_line_with_its_command(check):
    code, (dashboard, single, summary) = check([*WIDGETS, *nodes("ui_table")])
    assert code == 1
    assert "5 nodes" in dashboard
    assert ADVICE in dashboard
    assert "`vgd palette add node-red-node-ui-table`" in single
    assert summary == "f.json: 6 entries, 2 errors, 0 warnings"


def test_json_has_a_problem_for_each_node(check):
    code, lines = check(WIDGETS, "--json")
    problems = [json.loads(line) for line in lines]
    assert (code, [each["node"] for each in problems]) == (1, [each["id"] for each in WIDGETS])
    assert (
        " ".join(problems[0]) == "severity node type field seen expected action code name tab text"
    )


@pytest.mark.exhaustive
def test_types_of_no_known_package_are_referred_to_the_packages_that_the_flow_lists(check):
    entries = nodes("acme in", "acme in", "acme out")
    assert check(entries)[1][-1].endswith("2 errors, 0 warnings")
    config = {"id": "g", "type": "global-config", "modules": {"node-red-acme": "1.0.0"}}
    _, (line, _) = check([*entries, config])
    assert "3 nodes" in line
    assert "(node-red-acme) with `vgd palette add --flow f.json`" in line


def test_a_missing_extra_has_one_line(check, monkeypatch):
    monkeypatch.setitem(sys.modules, "openpyxl", None)
    _, lines = check(nodes("write table", "write table"))
    (error,) = [line for line in lines if ": error: " in line]
    assert "2 nodes lack Python packages" in error
    assert 'pip install "visualgriddev[tables]"' in error


def test_running_the_flow_names_the_package_once(check, capsys, caplog):
    check([*WIDGETS, *nodes("inject")])
    assert main(["run", "f.json", "--until-idle"]) == 1
    assert capsys.readouterr().err.count(ADVICE) == 1
    flow = Flow.load("f.json")
    flow.run().stop()
    assert caplog.text.count(ADVICE) == 1
    for option, kind in (("strict", FlowInvalidError), ("wait", RunFailedError)):
        with pytest.raises(kind, match="5 nodes") as raised:
            flow.run(**{option: True})
        assert str(raised.value).count(ADVICE) == 1


def test_stale_links_beside_a_working_one_are_one_note(check):
    entries = [
        {"id": "go", "type": "inject", "wires": [["out"]]},
        {"id": "out", "type": "link out", "links": ["old", "in", "older"], "wires": []},
        {"id": "in", "type": "link in", "wires": [[]]},
    ]
    code, (note, _) = check(entries, "--strict")
    assert code == 0
    assert note.startswith("f.json: note: ")
    assert note.endswith("stale link IDs: old, older.")


@pytest.mark.exhaustive
def test_the_choice_of_an_engine_is_a_note(check):
    flow = Flow()
    flow.inject().function("msg.payload = {x: 2, g() { return this.x }}.g(); return msg;").debug()
    code, lines = check(flow.entries(), "--strict")
    assert code == 0
    assert lines[0].startswith("f.json: note: ")
    assert "uses `this`" in lines[0]
