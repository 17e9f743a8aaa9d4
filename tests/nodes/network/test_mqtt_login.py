"""A username and password in a broker's URL."""

import subprocess

import pytest
from nodered_cases.fixtures import Broker
from ports import free_port

from vgd_kernel.model.errors import FlowError
from vgd_kernel.nodes.network._mqtt_broker import address, options_of


@pytest.mark.parametrize("field", ["broker", "url"])
@pytest.mark.parametrize("login", ["ada:p%40ss@", "ada:p@s#s?@", "token@", ""])
def test_the_logged_address_has_no_login(field, login):
    assert address({field: f"wss://{login}plant:8884/a@b"}) == "wss://plant:8884/a@b"


@pytest.mark.parametrize(
    "start", ["mqtt://ada:pa/ss", "mqtt://ada:12/ss", "mqtt://ada:p@s/s", "wss://ada:pa/ss"]
)
def test_a_password_with_a_slash_is_refused_before_it_is_logged(start):
    with pytest.raises(FlowError, match="password as %2F") as refusal:
        options_of({"broker": f"{start}@plant:1883"}, None)
    assert "ada" not in str(refusal.value)


@pytest.mark.needs("mosquitto")
@pytest.mark.asyncio
@pytest.mark.parametrize("password", ["p%40s%23s", "p@s#s"])
async def test_the_login_in_a_url_is_used(open_flow, tmp_path, password):
    port, file = free_port(), tmp_path / "passwords"
    subprocess.run(["mosquitto_passwd", "-b", "-c", file, "ada", "p@s#s"], check=True)
    entries = [
        {"id": "br", "type": "mqtt-broker", "broker": f"mqtt://ada:{password}@127.0.0.1:{port}"},
        {"id": "pub", "type": "mqtt out", "topic": "t", "broker": "br", "wires": []},
        {"id": "sub", "type": "mqtt in", "topic": "t", "broker": "br", "wires": [["out"]]},
    ]
    async with (
        Broker(port, tmp_path, extra=f"allow_anonymous false\npassword_file {file}\n"),
        open_flow(*entries) as flow,
    ):
        await flow.shows("sub", "node-red:common.status.connected")
        flow.run.send("pub", {"payload": "hello"})
        (msg,) = await flow.received(1)
    assert msg["payload"] == "hello"
