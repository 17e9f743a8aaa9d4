"""The editor that ``vgd serve`` opens on its port."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import bcrypt
import httpx
import pytest
from lab_driver import name_field, picture, stand_still, use_tool, write_code
from nginx import nginx
from nodered.install import install
from nodered_cases.fixtures import make_certificate
from npm_registry import NpmRegistry
from patience import INSTALL_MS
from playwright.sync_api import Browser, Page, expect
from ports import free_port
from processes import Processes
from scripted_nodes import guest, write_scripted
from servers import Served
from waiting import wait_until

from vgd_kernel.services.nodejs.executable import find_nodejs
from vgd_kernel.system.first_hop import owner_token

pytestmark = pytest.mark.e2e

PASSWORD = "open sesame"
HASH = bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(4)).decode()


@pytest.fixture(autouse=True)
def own_state(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> None:
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path_factory.mktemp("state")))


def node(id: str, type: str, x: int, y: int, *to: str, **fields: Any) -> dict[str, Any]:
    return {"id": id, "type": type, "z": "tab", "x": x, "y": y, "wires": [[*to]], **fields}


def log_in(page: Page, user: str, password: str = PASSWORD) -> None:
    form = page.get_by_test_id("login")
    form.get_by_label("Username").fill(user)
    form.get_by_label("Password").fill(password)
    form.get_by_role("button", name="Log in").click()


def open_form(page: Page, id: str) -> None:
    page.get_by_test_id("tool-fit").click()
    stand_still(page)
    page.get_by_test_id(f"node-{id}").dblclick()


def deploy(page: Page, notice: str = "Deployed.") -> None:
    page.get_by_test_id("tool-deploy-flows").click()
    expect(page.get_by_test_id("notice")).to_contain_text(notice)


def warns_on_leaving(page: Page) -> bool:
    return page.evaluate("!dispatchEvent(new Event('beforeunload', {cancelable: true}))")


def test_a_draft_outlives_its_session_and_is_merged_before_it_is_deployed(
    page: Page, tmp_path: Path
) -> None:
    flows = [
        {"id": "tab", "type": "tab", "label": "Hall"},
        node("go", "inject", 120, 80, "out", payload="hello", payloadType="str"),
        node("out", "debug", 340, 80, name="out", wires=[], future={"a": 1}),
    ]
    file = tmp_path / "flows.json"
    file.write_text(json.dumps(flows), "utf-8")
    users = (
        f'[[serve.admin_users]]\nusername="{name}"\npassword="{HASH}"\npermissions="{may}"\n'
        for name, may in (("ada", "*"), ("eve", "read"))
    )
    (tmp_path / "vgd.toml").write_text("".join(users), "utf-8")
    with Served(tmp_path, "flows.json") as served:
        served.next_line("Started flows")
        page.goto(served.url)
        log_in(page, "ada", "wrong")
        expect(page.get_by_role("alert")).to_have_text("Incorrect username or password.")
        picture(page, "served-login")
        log_in(page, "ada")
        page.get_by_test_id("press-go").click()
        expect(page.locator(".vgd-sidebar")).to_contain_text("hello")

        open_form(page, "out")
        name_field(page).fill("mine")
        page.get_by_test_id("form-done").click()
        expect(page.get_by_test_id("draft-state")).to_have_text("Undeployed changes")
        assert warns_on_leaving(page)
        assert json.loads(file.read_text("utf-8")) == flows
        expect(page.locator(".vgd-data")).to_contain_text("hello")
        picture(page, "served-draft")

        token = page.evaluate("localStorage['vgd-token:/vgd-editor/']")
        options = {"headers": {"Authorization": f"Bearer {token}"}, "timeout": 60}
        flows[1]["name"] = "theirs"
        httpx.post(f"{served.url}/flows", json=flows, **options).raise_for_status()
        expect(page.get_by_test_id("notice-offer")).to_have_text("Merge")
        httpx.post(f"{served.url}/auth/revoke", json={"token": token}, **options)
        expect(page.get_by_test_id("login")).to_contain_text("Your session has expired")
        page.emulate_media(color_scheme="dark")
        picture(page, "served-expired")
        log_in(page, "ada")
        deploy(page, "now merged with yours")
        deploy(page)
        flows[2]["name"] = "mine"
        assert json.loads(file.read_text("utf-8")) == flows
        assert not warns_on_leaving(page)

        page.get_by_test_id("tool-account").click()
        picture(page, "served-dark")
        page.get_by_test_id("menu-log-out").click()
        log_in(page, "eve")
        expect(page.get_by_test_id("draft-state")).to_have_text("Read-only")
        expect(page.get_by_test_id("run-state")).to_have_text("Running")
        expect(page.get_by_test_id("press-go")).to_be_disabled()
        expect(page.get_by_test_id("tool-deploy-flows")).to_have_count(0)


PROXY = """location /plant/ {
    proxy_pass %s/;
    proxy_http_version 1.1;
    proxy_set_header Host $http_host;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection $http_connection;
}"""


@pytest.mark.long
@pytest.mark.parametrize(("way", "theme"), [("https", "light"), ("proxy", "dark")])
def test_a_tab_in_node_red_is_debugged_and_deployed_over_https_and_below_a_path(
    browser: Browser, tmp_path: Path, request: pytest.FixtureRequest, way: str, theme: Any
) -> None:
    starts = "node.status({text: `start ${(process.starts = (process.starts ?? 0) + 1)}`})"
    flows = [
        {"id": "tab", "type": "tab", "label": "Hall"},
        {"id": "other", "type": "tab", "label": "Other"},
        node("go", "inject", 120, 80, "g", payload="hello", payloadType="str"),
        guest("g", "f", body="msg.payload += ' guest'", z="tab", x=280, y=80),
        node("f", "function", 440, 80, "out", func="msg.payload += ' one'; return msg", outputs=1),
        node("out", "debug", 620, 80, wires=[]),
        guest("stays", start=starts, z="other", x=120, y=80),
    ]
    write_scripted(tmp_path)
    with ThreadPoolExecutor() as pool:  # Playwright has this thread's event loop
        pool.submit(asyncio.run, make_certificate(tmp_path)).result()
    user = {"username": "ada", "password": HASH, "permissions": "*"}
    settings = {
        "https": {name: (tmp_path / f"{name}.pem").read_text() for name in ("key", "cert")},
        "adminAuth": {"type": "credentials", "users": [user]},
    }
    (tmp_path / "settings.js").write_text(f"module.exports = {json.dumps(settings)}")
    (tmp_path / "flows.json").write_text(json.dumps(flows))
    registry, port = NpmRegistry(), free_port()
    request.addfinalizer(registry.close)
    registry.publish("node-red-contrib-shout", node="shout")
    variables = os.environ | registry.variables(tmp_path / "npm")
    with (
        Served(tmp_path, "flows.json", environment=variables) as served,
        nginx(tmp_path / "nginx", port, {}, PROXY % served.url),
        browser.new_context(ignore_https_errors=True, color_scheme=theme) as context,
    ):
        served.next_line("Started flows")
        context.set_default_timeout(60_000)
        page = context.new_page()
        find = page.get_by_test_id
        page.goto(served.url if way == "https" else f"http://127.0.0.1:{port}/plant/")
        log_in(page, "ada")
        expect(find("engine")).to_have_text("Node-RED's runtime")

        find("node-f").click()
        page.keyboard.press("F9")
        expect(find("breakpoint-f")).to_be_visible()
        find("press-go").click()
        expect(find("paused-banner")).to_contain_text("1 message paused")
        find("paused-breakpoints").click()
        expect(find("breakpoint-panel")).to_contain_text("hello guest")
        picture(page, f"served-{way}-breakpoint")
        find("tool-remove-breakpoints").click()
        expect(find("count-out")).to_have_text("1")

        open_form(page, "f")
        write_code(find("field-func"), "msg.payload += ' two'; return msg")
        find("form-done").click()
        expect(page.locator(".vgd-data")).to_contain_text("hello guest one")
        expect(find("pin-output")).to_have_count(0)
        find("tool-deploy-options").click()
        find("menu-deploy-kind-flows").click()
        deploy(page)
        served.next_line("Started modified flows")
        find("press-go").click()
        find("node-f").click()
        expect(page.locator(".vgd-data")).to_contain_text("hello guest two")
        picture(page, f"served-{way}-data")
        find("tab-other").click()
        expect(find("node-stays")).to_contain_text("start 1")

        find("palette-search").fill("scripted")
        expect(find("palette-scripted")).to_be_visible()
        expect(find("palette-inject")).to_have_count(0)
        find("palette-more").click()
        find("packages-search").fill("shout")
        find("packages-search").press("Enter")
        expect(find("package-node-red-contrib-shout")).to_be_visible()
        picture(page, f"served-{way}-search")
        assert "https://" in context.request.get(served.url).text()


# An installation moves over from Node-RED, and back

DASHBOARD = "@flowfuse/node-red-dashboard@1.31.0"
COUNT = (
    "flow.set('count', (flow.get('count') || 0) + %d); msg.payload = flow.get('count'); return msg;"
)


def installation(url: str) -> list[dict[str, Any]]:
    """A counter on a dashboard, and a tab of core nodes that reads it with credentials."""
    shown = {"visible": "true", "disabled": "false"}
    colors = ("surface", "primary", "bgPage", "groupBg", "groupOutline")
    report = (
        "flow.set('calls', (flow.get('calls') || 0) + 1);"
        "return {res: msg.res, payload: [msg.payload, flow.get('calls'), env.get('KEY')]};"
    )
    return [
        {"id": "tab", "type": "tab", "label": "Hall"},
        {"id": "core", "type": "tab", "label": "Core", "env": [{"name": "KEY", "type": "cred"}],
         "credentials": {"KEY": "tab secret"}},
        {"id": "base", "type": "ui-base", "name": "Hall", "path": "/dashboard"},
        {"id": "theme", "type": "ui-theme", "colors": dict.fromkeys(colors, "#eeeeee")},
        {"id": "hall", "type": "ui-page", "name": "Hall", "ui": "base", "path": "/hall",
         "layout": "grid", "theme": "theme", **shown},
        {"id": "group", "type": "ui-group", "name": "Door", "page": "hall", "width": 6, **shown},
        node("in", "http in", 120, 80, "count", url="/count", method="get"),
        node("count", "function", 320, 80, "out", "text", func=COUNT % 1, outputs=1, future=[1]),
        node("out", "http response", 520, 80, wires=[]),
        node("text", "ui-text", 520, 160, group="group", label="Visits", order=1, width=0, height=0,
             layout="row-left", wires=[]),
        node("ask", "http in", 120, 80, "get", z="core", url="/report", method="get"),
        node("get", "http request", 320, 80, "report", z="core", url=f"{url}/count", method="GET",
             ret="txt", authType="basic", credentials={"user": "web", "password": "outdated"}),
        node("report", "function", 520, 80, "answer", z="core", func=report, outputs=1),
        node("answer", "http response", 700, 80, z="core", wires=[]),
    ]  # fmt: skip


@contextmanager
def node_red(folder: Path) -> Iterator[None]:
    """Run the real Node-RED on a user directory; it must log no error."""
    real, processes, log = install(), Processes(folder), folder / "process-0.log"
    process = processes.start(str(real.node), str(real.red), "--userDir", str(folder))
    try:
        wait_until(lambda: "Started flows" in log.read_text("utf-8"), "Node-RED's flows")
        yield
        process.terminate()
        process.wait(60)
        assert "[error]" not in log.read_text("utf-8")
    finally:
        processes.end()


@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_user_directory_of_node_red_is_served_edited_and_runs_on_node_red_again(
    browser: Browser, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    settings = {
        "uiHost": "127.0.0.1",
        "uiPort": port,
        "flowFile": "flows.json",
        "adminAuth": {
            "type": "credentials",
            "users": [{"username": "ada", "password": HASH, "permissions": "*"}],
        },
        "httpNodeAuth": {"user": "web", "pass": HASH},
        "contextStorage": {"default": {"module": "localfilesystem"}},
        "telemetry": {"enabled": False},
    }
    (tmp_path / "settings.js").write_text(f"module.exports = {json.dumps(settings)}", "utf-8")
    (tmp_path / "package.json").write_text("{}", "utf-8")
    npm = [*find_nodejs().npm(), "install", "--ignore-scripts", "--no-audit", "--prefer-offline"]
    subprocess.run([*npm, DASHBOARD], cwd=tmp_path, check=True)
    context = browser.new_context(
        http_credentials={"username": "web", "password": PASSWORD}, reduced_motion="reduce"
    )
    request.addfinalizer(context.close)
    context.set_default_timeout(60_000)

    def get(path: str) -> httpx.Response:
        assert httpx.get(url + path, timeout=60).status_code == 401
        return httpx.get(url + path, auth=("web", PASSWORD), timeout=60)

    # 1. Node-RED writes flows, credentials and contexts
    with node_red(tmp_path):
        login = {"client_id": "node-red-admin", "grant_type": "password", "scope": "*"}
        login |= {"username": "ada", "password": PASSWORD}
        token = httpx.post(f"{url}/auth/token", json=login, timeout=60).json()["access_token"]
        headers = {"Authorization": f"Bearer {token}"}
        httpx.post(f"{url}/flows", json=installation(url), headers=headers, timeout=60)
        wait_until(lambda: get("/count").text == "1", "the route")
        assert get("/report").json() == ["Unauthorized", 1, "tab secret"]
    before = json.loads((tmp_path / "flows.json").read_text("utf-8"))

    # 2. VGD continues where it stopped
    with Served(tmp_path, "flows.json", "--port", port) as served:
        served.next_line("Started flows")
        page = context.new_page()
        page.goto(url)
        log_in(page, "ada")
        expect(page.get_by_test_id("engine")).to_have_text("Node-RED's runtime")
        wait_until(lambda: get("/dashboard/").status_code == 200, "the dashboard")
        assert get("/count").text == "2"
        with context.expect_page() as opened:
            page.get_by_test_id("tool-open-dashboard").click()
        expect(opened.value.locator(".nrdb-ui-text-value")).to_have_text("2")
        opened.value.close()

        # 3. code, a package's own form, a new package and a credential are edited
        open_form(page, "count")
        write_code(page.get_by_test_id("field-func"), COUNT % 10)
        page.get_by_test_id("form-done").click()
        expect(page.locator(".vgd-data")).to_contain_text("payload")
        page.get_by_test_id("engine").click()
        picture(page, "served-engine")
        open_form(page, "text")
        page.get_by_test_id("form-original").click()
        page.get_by_test_id("install-editor").click()
        form = page.frame_locator(".vgd-original")
        form.locator("#node-input-label").fill("Guests", timeout=INSTALL_MS)
        picture(page, "served-original")
        form.locator("#node-dialog-ok").click()
        expect(page.get_by_test_id("original-form")).to_have_count(0)
        use_tool(page.get_by_test_id("flow-editor"), "import-flow")
        timer = node(
            "timer",
            "stoptimer",
            120,
            240,
            duration="1",
            units="Second",
            payloadtype="num",
            payloadval="0",
        )
        page.get_by_test_id("import-text").fill(json.dumps([timer]))
        page.get_by_test_id("import-done").click()
        page.get_by_test_id("missing-install").click()
        expect(page.get_by_test_id("palette-stoptimer")).to_be_attached(timeout=INSTALL_MS)
        page.get_by_test_id("palette-more").click()
        expect(page.get_by_role("button", name="Remove:")).to_have_count(2)
        for action in ("Remove", "Confirm removal"):
            page.get_by_role("button", name=f"{action}: @flowfuse").click()
        expect(page.get_by_test_id("packages-dialog")).to_contain_text("Type in use")
        picture(page, "served-packages")
        page.get_by_test_id("packages-dialog-close").click()
        page.get_by_test_id("tab-core").click()
        expect(page.get_by_test_id("engine")).to_have_text("Python engine")
        open_form(page, "get")
        page.get_by_test_id("secret-password").fill(PASSWORD)
        picture(page, "served-credentials")
        page.get_by_test_id("form-done").click()
        assert get("/report").json() == ["Unauthorized", 2, "tab secret"]
        page.get_by_test_id("tool-deploy-options").click()
        page.get_by_test_id("menu-deploy-kind-nodes").click()
        deploy(page)
        served.next_line("Started modified nodes")
        assert get("/report").json() == ["12", 3, "tab secret"]
        expect(page.get_by_test_id("run-state")).to_have_text("Running")
        page.close()
    *after, added = json.loads((tmp_path / "flows.json").read_text("utf-8"))
    assert added["type"] == "stoptimer"
    count, text = (entry for entry in after if entry not in before)
    assert (count["future"], text["label"], len(after)) == ([1], "Guests", len(before))

    # 4. and so does Node-RED
    with node_red(tmp_path):
        assert get("/report").json() == ["22", 4, "tab secret"]
        page = context.new_page()
        page.goto(f"{url}/dashboard")
        expect(page.locator(".nrdb-ui-text-label")).to_have_text("Guests")
        expect(page.locator(".nrdb-ui-text-value")).to_have_text("22")
        page.close()


def test_a_refused_browser_enters_the_server_s_token(page: Page, tmp_path: Path) -> None:
    flows = [
        {"id": "tab", "type": "tab"},
        node("go", "inject", 120, 80, "out", payload="hello", payloadType="str"),
        node("out", "debug", 340, 80, wires=[]),
    ]
    (tmp_path / "flows.json").write_text(json.dumps(flows), "utf-8")
    environment = {**os.environ, "VGD_HTTP_TRUST_ACCOUNT": "false"}
    with Served(tmp_path, "flows.json", environment=environment) as served:
        served.next_line("Started flows")
        page.goto(served.url)
        for scheme in ("dark", "light"):
            page.emulate_media(color_scheme=scheme)
            picture(page, f"served-refused-{scheme}")
        page.get_by_label("Token").fill(owner_token())
        page.get_by_role("button", name="Open").click()
        page.get_by_test_id("press-go").click()
        expect(page.locator(".vgd-sidebar")).to_contain_text("hello")
