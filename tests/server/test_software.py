"""A kernel compares its software with the server's. See also `install/test_other_kernel.py`."""

import httpx
import pytest

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.server_software import check_server
from vgd_kernel.services.client import Client
from vgd_kernel.services.software import INSTALLATION_ID, software

pytestmark = pytest.mark.integration


async def test_a_server_in_this_environment_has_the_same_id(call):
    assert (await call("GET", "/software"))["id"] == INSTALLATION_ID


def check(server, **entry):
    transport = httpx.MockTransport(lambda _: httpx.Response(200, json=server | {"id": "other"}))
    with Client("http://server.invalid", transport=transport) as client:
        check_server(client, [{"id": "a", **entry}], None)


def test_only_differences_in_what_the_flow_uses_are_reported(caplog):
    server, code = software(["pytest", "httpx"], ["python"]), "import json, pytest, httpx"
    check(server, type="python", code=code)
    assert not caplog.text
    check(server | {"python": "3.9", "modules": {"httpx": "0.1"}}, type="python", code=code)
    for difference in ("Python 3.9 (here: 3.", "httpx 0.1 (here: ", "no pytest (here: "):
        assert difference in caplog.text
    assert "json" not in caplog.text


def test_a_setting_that_the_server_would_ignore_is_refused():
    server = software(types=["range"])
    default = server["types"][0]["defaults"].pop("round")
    check(server, type="range", round=default)
    with pytest.raises(FlowError, match=r'ignore the field "round" of node "range \(a\)"'):
        check(server, type="range", round=True)


def test_another_type_of_the_same_name_is_refused():
    server = software(types=["range"])
    server["types"][0]["qualified"] = "stoves:range"
    with pytest.raises(FlowError, match="as stoves:range"):
        check(server, type="range")
