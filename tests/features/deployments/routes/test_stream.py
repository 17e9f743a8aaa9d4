"""The WebSocket of a deployment."""

import json

import pytest
from jupyter_server.auth import Authorizer, User
from tornado.httpclient import HTTPClientError
from tornado.web import create_signed_value

FRAME = "#/components/schemas/Frame"


class OnlyLooking(Authorizer):
    """Lets everybody read and nobody else do anything, but for deploying."""

    def is_authorized(self, handler, user, action, resource):
        return action == "read" or handler.request.method == "PUT"


class Stream:
    """Reads frames and checks each."""

    def __init__(self, socket, fits):
        self.socket = socket
        self.fits = fits

    async def find(self, wanted):
        while True:
            frame = json.loads(await self.socket.read_message())
            self.fits(FRAME, frame)
            if wanted(frame):
                return frame

    async def ask(self, question, **args):
        ask = {"kind": "ask", "id": question, "question": question, "args": args}
        self.fits("#/components/schemas/Ask", ask)
        self.socket.write_message(json.dumps(ask))
        return await self.find(lambda frame: frame["kind"] == "answer")

    def command(self, command, **fields):
        self.socket.write_message(json.dumps({"kind": "command", "command": command, **fields}))


@pytest.fixture
def open_stream(call, echo, jp_ws_fetch, fits):
    async def opened():
        await call("PUT", "/deployments/{name}", name="plant", body={"flow": echo}, expect=201)
        socket = await jp_ws_fetch("vgd", "api", "deployments", "plant", "stream")
        stream = Stream(socket, fits)
        await stream.find(lambda frame: frame["kind"] == "state")
        return stream

    return opened


async def test_a_cookie_alone_changes_nothing_as_in_a_post_request(
    open_stream, jp_ws_fetch, jp_serverapp, fits
):
    """Browsers send it along with WebSockets that any page of the host opens."""
    (await open_stream()).socket.close()
    name = f"username-localhost-{jp_serverapp.port}"
    user = jp_serverapp.identity_provider.user_to_cookie(User("ada"))
    cookie = create_signed_value(jp_serverapp.cookie_secret, name, user).decode()
    forgery = "2|00000000|00000000000000000000000000000000|1700000000"
    headers = {"Cookie": f"{name}={cookie}; _xsrf={forgery}", "Authorization": ""}

    async def pressed(**params):
        stream = Stream(
            await jp_ws_fetch(
                "vgd", "api", "deployments", "plant", "stream", headers=dict(headers), params=params
            ),
            fits,
        )
        await stream.find(lambda frame: frame.get("running"))
        stream.command("press", node="in")
        answer = await stream.find(
            lambda frame: (
                frame["kind"] == "notice"
                or any(event.get("value") == "pressed" for event in frame.get("events", ()))
            )
        )
        stream.socket.close()
        return answer

    assert "requires a connection with a token" in (await pressed())["message"]
    second = await pressed(_xsrf=forgery)
    assert second["kind"] == "live", second


def is_live(node):
    return lambda frame: frame["kind"] == "live" and node in frame["nodes"]


async def test_frames_show_counts_and_messages_and_commands_are_carried_out(open_stream):
    stream = await open_stream()
    first = await stream.find(is_live("out"))
    assert first["nodes"]["out"]["received"] == 0

    stream.command("press", node="in")
    shown = await stream.find(lambda frame: frame.get("events"))
    assert shown["events"][0]["value"] == "pressed"
    stream.command("send", node="out", msg={"payload": 7})
    shown = await stream.find(lambda frame: frame.get("events"))
    assert shown["events"][0]["value"] == 7

    stream.command("stop")
    stopped = await stream.find(lambda f: f["kind"] == "state" and f["state"] == "stopped")
    assert not stopped["running"]
    stream.command("run")
    again = await stream.find(lambda f: f["kind"] == "state" and f["running"])
    assert again["message"] == "running on here"
    await stream.find(is_live("out"))
    stream.socket.close()


@pytest.mark.exhaustive
async def test_a_question_is_answered_by_the_run_on_the_worker(open_stream):
    stream = await open_stream()
    await stream.find(is_live("out"))
    assert (await stream.ask("run.metrics", nodes=["out"]))["value"]["out"]["received"] == 0
    assert (await stream.ask("run.nothing"))["error"]["reason"] == "FlowError"
    stream.command("stop")
    await stream.find(lambda f: f["kind"] == "state" and f["state"] == "stopped")
    assert (await stream.ask("run.metrics"))["error"]["reason"] == "DeploymentStateError"
    stream.socket.close()


@pytest.mark.exhaustive
async def test_what_cannot_be_done_is_said_and_the_stream_goes_on(open_stream):
    stream = await open_stream()
    await stream.find(is_live("out"))
    stream.command("send", node="nobody", msg={})
    error = await stream.find(lambda frame: frame["kind"] == "notice")
    assert error["reason"] == "UnknownNodeError"
    stream.socket.write_message("{")
    error = await stream.find(lambda frame: frame["kind"] == "notice")
    assert error["reason"] == "BadFrame"
    stream.command("press", node="in")
    await stream.find(lambda frame: frame.get("events"))
    stream.socket.close()


@pytest.mark.exhaustive
async def test_a_stream_of_nothing_is_not_opened(keeper, jp_ws_fetch):
    with pytest.raises(HTTPClientError, match="404"):
        await jp_ws_fetch("vgd", "api", "deployments", "nothing", "stream")


@pytest.fixture
def only_looking(jp_server_config):
    jp_server_config["ServerApp"]["authorizer_class"] = OnlyLooking


async def test_who_may_only_look_sees_frames_and_may_do_nothing(only_looking, open_stream):
    stream = await open_stream()
    await stream.find(is_live("out"))
    stream.command("stop")
    error = await stream.find(lambda frame: frame["kind"] == "notice")
    assert error["reason"] == "Forbidden"
    assert "value" in await stream.ask("run.metrics")
    assert (await stream.ask("context.delete"))["error"]["reason"] == "FlowError"
    stream.socket.close()
