"""The benchmark of the canvas: its flows are what is promised, its table says what was reached."""

import json

import pytest
from canvas.flows import busy_flow, large_flow
from goals import put_table, single, table, worst_of, write

from vgd_kernel.app import check_flow
from vgd_kernel.model import FlowDocument, installed


def test_the_large_flow_has_one_and_a_half_wires_a_node():
    nodes = [entry for entry in large_flow(1000) if entry["type"] != "tab"]
    assert len(nodes) == 1000
    assert sum(len(targets) for node in nodes for targets in node["wires"]) == 1500


@pytest.mark.parametrize("entries", [large_flow(50), busy_flow(20, 10_000)])
def test_the_flows_are_sound(entries):
    found = check_flow(FlowDocument(entries), installed())
    assert [problem for problem in found if problem.severity == "error"] == []


def test_rows_are_written_and_told_in_the_readme(tmp_path, monkeypatch):
    file, readme = tmp_path / "canvas.json", tmp_path / "README.md"
    about = {"machine": {"cpu": "cpu", "cores": 2}, "browser": "Chromium 1", "commit": "abc"}
    monkeypatch.setattr("goals.stamp", lambda: {"commit": "old", "cpu": "other"})
    write(file, about, [single("old", "ms", 10, 20)])
    assert table(file, "the canvas", "Old.").startswith("Old. Measured at commit old on other.\n")
    monkeypatch.setattr("goals.stamp", lambda: {"commit": "abc", "cpu": "cpu"})
    write(file, about, [worst_of("frames", "ms", 33, [*[16.0] * 98, 50.0, 60.0])])
    rows = json.loads(file.read_text("utf-8"))["rows"]
    assert [(row["name"], row["value"], row["samples"]) for row in rows] == [
        ("old", 20, 1),
        ("frames", 16.0, 100),
    ]
    readme.write_text(
        "a\n<!-- bench canvas: make bench writes this -->\n<!-- /bench canvas -->\nb\n"
    )
    put_table(readme, "canvas", table(file, "the canvas", "On {browser}."))
    text = readme.read_text("utf-8")
    assert "On Chromium 1.\n\n| the canvas | goal |" in text
    assert "| frames | < 33 ms | 16, reached | abc |" in text
    assert "| old | < 10 ms | 20, missed | old on other |" in text
