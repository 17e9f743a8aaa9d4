"""A form in a browser, behind a real nginx on another port, with the lines of the reference."""

import re
from pathlib import Path

import pytest
from nginx import nginx
from playwright.sync_api import expect
from ports import free_port

from vgd_kernel import Flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer
from vgd_kernel.toolkit.net.http import HttpServer

pytestmark = pytest.mark.needs("nginx")

REFERENCE = Path(__file__).parents[2] / "notebooks/reference/pages.md"
(LOCATION,) = re.findall(r"^```nginx\n(.*?)^```", REFERENCE.read_text("utf-8"), re.M | re.S)


@pytest.fixture
def form_port(tmp_path, monkeypatch):
    server = FlowHttpServer(NetworkSettings(http_port=free_port()))
    monkeypatch.setitem(runtime_services(), HttpServer, server)
    monkeypatch.chdir(tmp_path)
    flow = Flow("sales")
    fields = {"orders": {"type": "table", "multiple": True}, "only_large": "checkbox"}
    form = flow.form("Sales", url="/sales", fields=fields, public=True)
    form.filter_rows('n > 1 or not env("only_large")').report("Orders")
    flow.run(wait=False)
    try:
        yield server.port
    finally:
        flow.stop()


def proxy(folder, port, form_port, changes):
    return nginx(folder / "nginx", port, {":1880": f":{form_port}", **changes}, LOCATION)


def test_a_form_with_several_files_and_a_checkbox_works_behind_nginx(page, tmp_path, form_port):
    port = free_port()
    contents = {"a.csv": b"item,n\nnut,1\nbolt,2\n", "b.csv": b"item,n\npin,3\n"}
    files = [{"name": name, "mimeType": "text/csv", "buffer": contents[name]} for name in contents]
    with proxy(tmp_path, port, form_port, {}):
        page.goto(f"http://127.0.0.1:{port}/sales")
        page.get_by_label("Orders").set_input_files(files)
        page.get_by_role("button", name="Submit").click()
        expect(page.get_by_role("cell")).to_have_text(["nut", "1", "bolt", "2", "pin", "3"])
        page.get_by_label("Only large").check()
        page.get_by_role("button", name="Submit").click()
        expect(page.get_by_role("cell")).to_have_text(["bolt", "2", "pin", "3"])


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("changes", "cause"),
    [
        ({"$http_host": "$host"}, "the Host header with its port"),
        ({"proxy_set_header Upgrade $http_upgrade;": ""}, "the Upgrade and Connection headers"),
    ],
    ids=["port", "upgrade"],
)
def test_a_page_names_the_missing_header_and_stays_shut(page, tmp_path, form_port, changes, cause):
    port = free_port()
    with proxy(tmp_path, port, form_port, changes):
        page.goto(f"http://127.0.0.1:{port}/sales")
        expect(page.locator("#connection")).to_contain_text(cause)
        expect(page.get_by_role("button", name="Submit")).to_be_hidden()
