"""Commands of the editor that no other browser test uses, each by its name from the list (F1)."""

from __future__ import annotations

import re

import pytest
from lab_driver import Lab, choose_command, stand_still
from playwright.sync_api import Page, expect
from test_editing import Editor
from waiting import wait_until

pytestmark = [pytest.mark.e2e, pytest.mark.shared]


class Person(Editor):
    """Somebody who works by the list of commands."""

    def selected(self) -> set[str]:
        ids = "nodes => nodes.map(node => node.dataset.testid.slice('node-'.length))"
        found: list[str] = self.area.locator(".vgd-selected").evaluate_all(ids)
        return set(found)

    def select(self, *ids: str) -> None:
        self.node(ids[0]).click()
        for id in ids[1:]:
            self.node(id).click(modifiers=["Control"])
        self.has(*ids)

    def has(self, *ids: str) -> None:
        wait_until(lambda: self.selected() == set(ids), f"{ids} to be selected")

    def zoom(self) -> float:
        stand_still(self.page)
        view = self.area.locator(".react-flow__viewport").get_attribute("style") or ""
        found = re.search(r"scale\(([\d.]+)\)", view)
        assert found
        return float(found[1])


def test_nodes_are_selected_arranged_and_detached(lab: Lab, page: Page) -> None:
    editor = Person(page, lab, "commands.flow.json")

    # 1. What is selected.
    editor.select("a")
    editor.command("Select downstream nodes")
    editor.has("a", "b", "c", "d")
    editor.select("b")
    editor.command("Select all nodes of this type")
    editor.has("b", "c", "s")
    editor.command("Invert the selection")
    editor.has("a", "d", "l", "m")
    editor.command("Select all")
    editor.has("a", "b", "c", "d", "l", "m", "s")
    editor.select("l")
    editor.command("Go to the other end of the link")
    editor.has("m")

    # 2. What is seen of it.
    editor.command("Zoom to the selection")
    wait_until(lambda: editor.zoom() > 1, "the view of one node")
    editor.command("Show all")
    wait_until(lambda: editor.zoom() <= 1, "the view of all")
    before = editor.zoom()
    editor.command("Zoom out")
    wait_until(lambda: editor.zoom() < before, "a smaller picture")
    editor.command("Zoom in")
    wait_until(lambda: editor.zoom() >= before - 0.01, "the larger one")

    # 3. Where it stands.
    editor.select("b", "c", "s")
    editor.command("Align left")
    wait_until(lambda: len({editor.entries()[id]["x"] for id in "bcs"}) == 1, "one line")
    editor.command("Distribute vertically")
    wait_until(lambda: editor.entries()["c"]["y"] == 210, "equal gaps")

    # 4. Whether it takes part.
    editor.command("Disable")
    wait_until(lambda: all(editor.entries()[id].get("d") for id in "bcs"), "nodes left out")
    editor.command("Enable")
    wait_until(lambda: not any(editor.entries()[id].get("d") for id in "bcs"), "nodes back")
    editor.select("b")
    editor.command("Detach from the wires")
    wait_until(lambda: editor.entries()["b"]["wires"] == [[]], "the node to stand alone")
    assert sorted(editor.entries()["a"]["wires"][0]) == ["c", "d"]
    editor.command("Delete and reconnect the wires")
    wait_until(lambda: "b" not in editor.entries(), "the node to go")

    # 5. JupyterLab's palette has the same commands; what one opens has the focus.
    choose_command(page, "Flow: Add a node here")
    expect(editor.area.get_by_test_id("chooser-search")).to_be_focused()


def test_groups_tabs_and_subflows_are_changed_by_commands(lab: Lab, page: Page) -> None:
    editor = Person(page, lab, "more-commands.flow.json")

    def members() -> list[list[str]]:
        return sorted(sorted(group["nodes"]) for group in editor.of_type("group"))

    # 1. Groups take nodes in, let them out, and become one.
    for pair in (("a", "b"), ("l", "s")):
        editor.select(*pair)
        editor.command("Group")
    wait_until(lambda: members() == [["a", "b"], ["l", "s"]], "two groups")
    editor.select("b")
    editor.command("Remove from the group")
    wait_until(lambda: members() == [["a"], ["l", "s"]], "a smaller group")
    editor.command("Select all")
    editor.command("Merge into one group")
    wait_until(lambda: len(members()) == 1, "one group")
    assert members()[0] == ["a", "b", "c", "d", "l", "m", "s"]

    # 2. Tabs.
    tabs = editor.area.get_by_role("tab")
    expect(tabs).to_have_text(["Main", "Other"])
    editor.command("New tab")
    expect(tabs).to_have_text(["Main", "Other", "Flow 3"])
    editor.command("Move the tab to the left")
    expect(tabs).to_have_text(["Main", "Flow 3", "Other"])
    editor.command("Next tab")
    expect(tabs.nth(2)).to_have_attribute("aria-selected", "true")
    editor.command("Delete the tab")
    expect(tabs).to_have_text(["Main", "Flow 3"])

    # 3. The inside of a subflow, with its ports.
    editor.command("New empty subflow")
    for command in ("add the input", "add an output", "status output"):
        editor.command(f"Subflow: {command}")

    def ports() -> list[int]:
        found = [[*s["in"], *s["out"], s.get("status")] for s in editor.of_type("subflow")]
        return [len([port for port in subflow if port]) for subflow in found]

    wait_until(lambda: ports() == [3], "three ports")
    editor.command("Leave the subflow")
    expect(tabs.nth(1)).to_have_attribute("aria-selected", "true")
