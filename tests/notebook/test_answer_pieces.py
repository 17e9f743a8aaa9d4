"""Answers in pieces, questions to nodes, choices and missing libraries, as a notebook has them."""

import asyncio
import dataclasses
import threading
from typing import ClassVar

import pytest

from vgd_kernel import Flow
from vgd_kernel.model import Node, NodeSpec, config_field, installed
from vgd_kernel.model.errors import CallError, FlowError
from vgd_kernel.model.services import ConfigNodes
from vgd_kernel.services.inspection import Questions, choice_questions
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials


class Spell(NodeWithCredentials):
    """Sends a text letter by letter; waits at a dot, fails at a star."""

    spec = NodeSpec(type="spell", category="test", color="#FFFFFF", icon="chat")
    given_up: ClassVar = threading.Event()
    broker: str = config_field("mqtt-broker", title="Broker")

    def start(self, ctx):
        async def work(msg):
            with ctx.pieces(msg) as pieces:
                for letter in msg["payload"]:
                    if letter == "*":
                        raise ValueError("a star")
                    pieces.add(letter)
                    try:
                        await asyncio.sleep(3600 if letter == "." else 0)
                    except asyncio.CancelledError:
                        self.given_up.set()
                        raise
                return pieces.end(msg)

        ctx.offer("twice", lambda number: 2 * number)
        return ctx.parallel(work, at_once=2)

    async def choices(self, field, service):
        return [field, self._credentials["password"], service(ConfigNodes)[self.broker].broker]


class Needy(Node):
    """Needs what nobody has."""

    spec = dataclasses.replace(Spell.spec, type="needy", modules=("json", "absent.x"), extra="ai")


@pytest.fixture
def flow():
    flow = Flow("spelling")
    flow.registry.add(Spell)
    flow.add("inject") >> flow.add("spell", name="spell") >> flow.add("debug")
    return flow


def test_a_loop_gets_the_pieces_and_a_call_the_whole(flow):
    with flow.run() as run:
        pieces = run.pieces("abc")
        assert list(pieces) == ["a", "b", "c"]
        assert pieces.answer["payload"] == run.call("abc")["payload"] == "abc"
        with pytest.raises(CallError, match="a star"):
            list(run.pieces("a*"))


@pytest.mark.exhaustive
@pytest.mark.asyncio
async def test_async_for_gets_the_pieces(flow):
    async with flow.run() as run:
        assert [piece async for piece in run.pieces("ab")] == ["a", "b"]


@pytest.mark.exhaustive
def test_to_leave_the_loop_gives_the_question_up(flow):
    with flow.run() as run:
        for piece in run.pieces("a.b"):
            if piece == ".":
                break
        assert Spell.given_up.wait(60)
        assert run.logs() == []


def test_a_flow_without_pieces_gives_its_payload_as_the_only_one():
    flow = Flow("plain")
    flow.add("inject") >> flow.add("debug")
    with flow.run() as run:
        assert list(run.pieces("whole")) == ["whole"]


def test_a_node_is_asked_by_its_name(flow):
    with flow.run() as run:
        assert run.ask("spell", "twice", number=4) == 8
        with pytest.raises(FlowError, match="missing a required argument: 'number'"):
            run.ask("spell", "twice")


def test_a_missing_library_is_a_finding_and_the_rest_runs(flow):
    flow.registry.add(Needy)
    flow.add("needy")
    (problem,) = [problem for problem in flow.check() if problem.code == "missing-library"]
    assert problem.seen == "Missing Python packages: absent"
    assert 'pip install "visualgriddev[ai]"' in problem.action
    with flow.run() as run:
        assert [problem.code for problem in run.engine.problems] == ["missing-library"]
        assert run.call("a")["payload"] == "a"


@pytest.mark.asyncio
async def test_choices_see_the_draft_its_typed_secrets_and_its_config_nodes():
    registry = installed().copy()
    registry.add(Spell)
    asked = {
        "entry": {"id": "s", "type": "spell", "broker": "b"},
        "field": "model",
        "configs": [{"id": "b", "type": "mqtt-broker", "broker": "plant"}],
        "secrets": {"password": "typed-just-now"},
    }
    questions = Questions(choice_questions(registry, list, dict))
    assert await questions.answer("editor.choices", asked) == ["model", "typed-just-now", "plant"]
