"""The Share dialog on a real JupyterHub, and what a viewer's own server then shows."""

from contextlib import closing

import pytest
from hub_driver import EXAMPLE, Hub, Person
from lab_driver import listed, picture, set_theme, write_json
from playwright.sync_api import expect
from processes import Processes

GENE, STORED = "ENSG00000139618", "Zq7stored4Lily"
CODE = f"""gene, doi = "{GENE}", "10.1038/s41586-020-2649-2"
vendor = "{STORED}"
password = "Xk92jdLw0q"
return msg"""
FLOW = [
    {"id": "tab", "type": "tab"},
    {"id": "code", "type": "python", "z": "tab", "name": "look up", "code": CODE, "wires": [[]]},
]
OLD_SHARE = {
    "kind": "flow", "name": "genes.flow.json", "to": "eve", "may": "look", "space": "ada",
    "id": "0123456789abcdef", "title": "genes.flow.json", "by": "ada", "created": 1.0,
}  # fmt: skip
SERVERS = """
from jupyterhub.utils import random_port

def prepare(spawner):
    spawner.port = random_port()
    spawner.args = [*spawner.args, "--LabApp.expose_app_in_browser=True"]

c.Spawner.pre_spawn_hook = prepare
"""


@pytest.fixture
def hub(tmp_path):
    """A hub with a share that an earlier release has stored."""
    write_json(tmp_path / "spaces/shares.json", [OLD_SHARE])
    quiet = {"fetchNews": "false", "checkForUpdates": False}
    for user in ("ada", "mia"):
        settings = tmp_path / f"homes/{user}/.jupyter/lab/user-settings/@jupyterlab"
        write_json(settings / "apputils-extension/notification.jupyterlab-settings", quiet)
    (config := tmp_path / "with_lab.py").write_text(EXAMPLE.read_text() + SERVERS)
    processes = Processes(tmp_path)
    try:
        yield Hub(tmp_path, processes, config)
    finally:
        processes.end()


@pytest.mark.timeout(600)
def test_the_owner_releases_a_value_confirms_an_old_share_and_hides_it_again(hub, page):
    with (
        closing(Person(hub, "ada")) as ada,
        closing(Person(hub, "eve")) as eve,
        ada.own_server() as owner,
        eve.own_server() as viewer,
    ):
        owner.save_flow("genes.flow.json", FLOW)
        with ada.space() as space:
            space.set_secrets("vendor", {"value": STORED})

        def code_for_viewer():
            answer = viewer._call("GET", "flows/genes.flow.json", params={"in_space": "ada"})
            return answer["flow"][1]["code"]

        page.goto(f"{hub.url}/hub/login?next=/user/ada/lab")
        page.locator("#username_input").fill("ada")
        page.locator("#password_input").fill("tulip-time")
        page.locator("#login_submit").click()
        expect(page.get_by_title("shared items and group spaces")).to_be_visible()
        listed(page, "genes.flow.json").click(button="right")
        page.get_by_role("menuitem", name="Share…").click()

        hidden = page.get_by_test_id("share-hidden")
        expect(hidden.get_by_role("listitem")).to_have_count(4)
        expect(hidden).to_contain_text("Stored secret")
        expect(hidden).not_to_contain_text(STORED)
        expect(hidden.get_by_role("button")).to_have_count(3)
        hidden.get_by_role("button", name=f"Release {GENE}").click()
        expect(hidden).to_contain_text("Released")
        assert GENE not in code_for_viewer()
        expect(page.get_by_test_id("share-move")).to_be_in_viewport()
        picture(page, "share-dialog-light")

        page.get_by_test_id("share-confirm").click()
        expect(page.get_by_test_id("share-confirm")).to_have_count(0)
        assert f'"{GENE}", "[secret]"\nvendor = "[secret]"' in code_for_viewer()
        set_theme(page, "Dark")
        picture(page, "share-dialog-dark")

        hidden.get_by_role("button", name=f"Hide {GENE}").click()
        expect(hidden).not_to_contain_text("Released")
        assert GENE not in code_for_viewer()


@pytest.mark.long("web/features/hub/lab/sharedFile.test.ts")
@pytest.mark.timeout(600)
def test_a_guest_and_the_owner_edit_different_nodes_and_both_save(hub, page):
    name = "plant.flow.json"
    a, b, c = (
        {"id": id, "type": "debug", "z": "tab", "x": 200, "y": y, "wires": []}
        for id, y in (("a", 100), ("b", 200), ("c", 300))
    )
    with (
        closing(Person(hub, "ada")) as ada,
        closing(Person(hub, "mia")) as mia,
        ada.own_server() as owner,
        mia.own_server(),
    ):

        def stored():
            return owner._call("GET", f"flows/{name}")

        owner.save_flow(name, [FLOW[0], a, b, c])
        owner.share("flow", name, "mia", "edit")
        page.goto(f"{hub.url}/hub/login?next=/user/mia/lab")
        page.locator("#username_input").fill("mia")
        page.locator("#password_input").fill("tulip-time")
        page.locator("#login_submit").click()
        page.get_by_title("shared items and group spaces").click()
        page.get_by_test_id(f"shared-flow-{name}").click()
        page.get_by_test_id("node-a").click()
        page.keyboard.press("Delete")

        owner.save_flow(name, [FLOW[0], a, b], revision=stored()["revision"])
        expect(page.get_by_test_id("node-c")).to_have_count(0)
        expect(page.get_by_test_id("space-save")).to_have_text("Save")
        page.keyboard.press("Control+s")
        expect(page.get_by_test_id("space-save")).to_have_text("Saved")
        assert [entry["id"] for entry in stored()["flow"]] == ["tab", "b"]
