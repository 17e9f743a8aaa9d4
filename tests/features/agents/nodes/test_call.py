"""The node *call*: the router with HTTP, MQTT and a protocol of a package."""

from __future__ import annotations

import asyncio
import json
import shutil
from collections import deque
from urllib.parse import parse_qs

import pandas as pd
import pytest
from counterparts import calling, error_of, result_of, serving, status_of
from nodered_cases.fixtures import Broker
from ports import closed_port, free_port
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.integration

PARENT = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


class Service:
    """Echoes, after the statuses of its script; ``/token`` counts up, and only the last is good."""

    def __init__(self):
        self.url, self.script, self.requests, self.tokens = "", deque(), [], 0

    async def __call__(self, scope, receive, send):
        if scope["type"] != "http":
            return
        body, path = (await receive())["body"], scope["path"]
        headers = {name.decode(): value.decode() for name, value in scope["headers"]}
        status, kind = 200, headers.get("content-type", "text/plain")
        if path == "/token":
            self.tokens += 1
            assert parse_qs(body.decode())["grant_type"] == ["client_credentials"]
            body = json.dumps({"access_token": f"t{self.tokens}", "expires_in": 3600}).encode()
        else:
            self.requests.append(headers)
            status = self.script.popleft() if self.script else 200
        if path == "/private" and headers.get("authorization") != f"Bearer t{self.tokens}":
            status, body = 401, b"the token has expired"
        if path == "/silent":
            await receive()
        start = {"status": status, "headers": [(b"content-type", kind.encode())]}
        await send({"type": "http.response.start", **start})
        for _ in range(100 * (path == "/huge")):
            await send({"type": "http.response.body", "body": bytes(2**20), "more_body": True})
        await send({"type": "http.response.body", "body": body, "more_body": path == "/dies"})


@pytest.fixture(scope="module")
def running():
    service = Service()
    with serving(lambda url: service) as service.url:
        yield service


@pytest.fixture
def service(running):
    running.script.clear()
    running.requests.clear()
    return running


def through(address: str, node=None, **endpoint) -> Flow:
    return calling("call", ("endpoint", "endpoint", {"address": address, **endpoint}), **node or {})


def test_payloads_go_there_and_back_whole(service):
    with calling("call", address=service.url).run() as run:
        for payload in ({"a": [1, None]}, "Grüße", b"\xff\0"):
            assert result_of(run, payload)["payload"] == payload
        table = {"rows": pd.DataFrame({"n": range(300)})}
        assert len(result_of(run, table)["payload"]["rows"]) == 300
        assert "of type object" in error_of(run, {"a": object()})["message"]


def test_attempts_share_trace_and_key_and_are_listed(service):
    service.script += [503, 429]
    with through(service.url).run() as run:
        call = result_of(run, 1, traceparent=PARENT, tracestate="a=1")["call"]
        assert run.recent_calls()[0]["attempts"] == call["attempts"]
    assert [attempt.get("code") for attempt in call["attempts"]] == ["ESTATUS", "ESTATUS", None]
    spans = [f"{PARENT[:36]}{attempt['spanId']}-01" for attempt in call["attempts"]]
    assert [request["traceparent"] for request in service.requests] == spans
    assert len({(each["idempotency-key"], each["tracestate"]) for each in service.requests}) == 1


@pytest.mark.parametrize(
    ("path", "method", "code", "attempts"),
    [
        ("dies", "POST", "ECONNRESET", 1),
        ("dies", "GET", "ECONNRESET", 3),
        ("silent", "POST", "ETIMEDOUT", 1),
        ("huge", "GET", "ETOOLARGE", 1),
        ("private", "GET", "EAUTH", 1),
    ],
)
def test_a_failure_is_caught_and_kept(service, path, method, code, attempts):
    timeout = 2 if path == "silent" else 60
    with through(service.url, {"address": path, "method": method}, timeout=timeout).run() as run:
        error = error_of(run, "work")
        (letter,) = run.dead_letters()
    assert (error["code"], len(error["cause"]["attempts"])) == (code, attempts)
    assert (letter["id"], letter["payload"]) == (error["cause"]["letter"], "work")
    assert FlowError(error["message"]).remedy  # it says what to do


def test_an_open_circuit_spares_the_service_until_a_person_sends_again(service):
    service.script += [503, 503]
    with through(service.url, trips_after=2, open_for=3600).run() as run:
        assert [error_of(run, n)["code"] for n in (1, 2, 3)] == ["ESTATUS", *["ECIRCUITOPEN"] * 2]
        assert len(service.requests) == 2
        assert status_of(run, "node") == "circuit open, 3 dead letters"
        assert run.drop_letters(run.dead_letters()[1]) == 1
        assert run.send_again() == 2
        assert run.wait(60)
        assert (run.values("out"), run.dead_letters()) == ([1, 3], [])
        with pytest.raises(FlowError, match="Dead letter x was not found"):
            run.send_again("x")


def test_a_dead_letter_outlives_a_kill_an_edit_and_a_second_failure(service, tmp_path):
    (tmp_path / "live").mkdir()
    with through(f"http://127.0.0.1:{closed_port()}").run(state=tmp_path / "live") as run:
        assert error_of(run, b"bytes", topic="t")["code"] == "ECONNREFUSED"
        shutil.copytree(tmp_path / "live", tmp_path / "killed")
    service.script.append(404)
    with through(service.url, {"name": "mended"}).run(state=tmp_path / "killed") as run:
        for _ in range(2):
            assert run.send_again() == 1
            assert run.wait(60)
        (msg,) = run.messages("out")
    assert (msg["payload"], msg["topic"]) == (b"bytes", "t")
    with through(service.url).run(state=tmp_path / "killed") as run:
        assert run.dead_letters() == []


@pytest.mark.parametrize(
    ("login", "header", "value"),
    [
        ({"login": "token"}, "authorization", "Bearer s3cret"),
        ({"login": "key", "header": "X-Key"}, "x-key", "s3cret"),
        ({"login": "password", "user": "u"}, "authorization", "Basic dTpzM2NyZXQ="),
    ],
)
def test_credentials_go_to_their_endpoint_only(service, login, header, value):
    with through(service.url, secret="s3cret", **login).run() as run:
        result_of(run, address="/a")
        elsewhere = service.url.replace("127.0.0.1", "localhost")
        assert error_of(run, address=elsewhere)["code"] == "EADDRESS"
    assert [request[header] for request in service.requests] == [value]


def test_an_expired_oauth_token_is_renewed_within_the_call(service):
    oauth = {"login": "client", "client": "me", "secret": "s", "token_url": f"{service.url}/token"}
    with through(f"{service.url}/private", attempts=1, **oauth).run() as run:
        counts = [len(result_of(run)["call"]["attempts"]) for _ in range(2)]
        service.tokens += 1
        assert [*counts, len(result_of(run)["call"]["attempts"])] == [1, 1, 2]


def test_a_package_adds_a_protocol_and_gets_all_the_rest(tmp_path, monkeypatch):
    (tmp_path / "pigeon.py").write_text(
        "from vgd_kernel.features.agents.calls import CallFailedError, Reply\n"
        "class Pigeon:\n"
        "    def __init__(self, target, site): self.site = site\n"
        "    async def open(self): pass\n"
        "    async def close(self): pass\n"
        "    def is_repeatable(self, call): return False\n"
        "    async def call(self, call):\n"
        "        if not call.notes:\n"
        "            call.notes['flown'] = True\n"
        "            raise CallFailedError('rain', 'ERAIN', 'unsent')\n"
        "        return Reply([call.address.url, call.payload, await self.site.credentials()])\n"
    )
    (info := tmp_path / "pigeon-1.dist-info").mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: pigeon\nVersion: 1\n")
    (info / "entry_points.txt").write_text("[vgd.protocols]\npigeon = pigeon:Pigeon\n")
    monkeypatch.syspath_prepend(tmp_path)
    with through("pigeon://loft", login="token", secret="grain").run() as run:
        result = result_of(run, "coo", address="roof")
    assert result["payload"] == ["pigeon://loft/roof", "coo", {"Authorization": "Bearer grain"}]
    assert result["call"]["attempts"][0]["code"] == "ERAIN"
    with calling("call").run() as run:
        error = error_of(run, address="owl://tower")
    assert "expected one of a2a, http, mcp, mqtt, pigeon" in error["message"]


@pytest.mark.needs("mosquitto")
@pytest.mark.asyncio
async def test_mqtt_publishes_asks_and_notices_a_broker_that_is_away(tmp_path):
    port = free_port()
    flow = through(f"mqtt://127.0.0.1:{port}")
    broker = flow.add("mqtt-broker", broker="127.0.0.1", port=str(port), protocolVersion="5")
    heard = flow.add("mqtt in", id="in", topic="ask", broker=broker.id, datatype="json")
    answer = (
        "msg['payload'] = [msg['payload'], msg['userProperties']]; del msg['topic']; return msg"
    )
    heard >> flow.add("python", code=answer) >> flow.add("mqtt out", broker=broker.id)

    def ask(run):
        wait_until(lambda: status_of(run, "in").endswith(".connected"))
        assert result_of(run, 1, address="other?retain&qos=0")["payload"] == 1
        number, properties = result_of(run, 7, address="ask?reply", traceparent=PARENT)["payload"]
        assert (number, properties["traceparent"][:36]) == (7, PARENT[:36])
        assert error_of(run, address="a/+")["code"] == error_of(run, address="a?qos=3")["code"]

    async with Broker(port, tmp_path):
        run = await asyncio.to_thread(flow.run)
        await asyncio.to_thread(ask, run)
    with run:
        error = await asyncio.to_thread(error_of, run, address="other")
    assert (error["code"], len(error["cause"]["attempts"])) == ("ECONNREFUSED", 3)
