"""Flows to chat with, in a folder of their own, with a scripted model."""

import pytest
from model_server import ModelServer

from vgd_kernel import Flow


@pytest.fixture
def server():
    with ModelServer() as scripted:
        yield scripted


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    made = Flow("help desk")
    yield made
    made.stop()


@pytest.fixture
def model(flow, server):
    prices = {"input_price": 1000, "output_price": 2000}
    return flow.add("chat model", url=server.url, model="test", retries=0, **prices).id


@pytest.fixture
def between(flow):
    """Puts Python code between a chat in and a chat out node, and returns the chat."""

    def build(code='msg["payload"] = msg["payload"].upper()', **config):
        work = flow.add("python", name="work", code=f"{code}\nreturn msg")
        flow.add("chat in", **config) >> work >> flow.add("chat out")
        return flow.chat()

    return build


@pytest.fixture
def agent(flow, model):
    """An agent with a tool that needs approval."""
    cities = [{"name": "city", "type": "string"}]
    tool = flow.add("tool", name="book", description="Books.", parameters=cities, effect="asks")
    booking = flow.add("python", name="booking", code='msg["payload"] = "booked"\nreturn msg')
    tool >> booking >> flow.add("link out", mode="return")
    return flow.add("agent", model=model, tools=[tool.id])
