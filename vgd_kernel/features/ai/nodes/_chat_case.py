"""Records a conversation as a test case of its flow; see `vgd_kernel.model.document.cases`.

During a turn, `StepRecorder` records each model's input and output, human answers, and the messages
that reach *chat out*. The case replays human answers and (unless it is *live*) model outputs as
stubs, and expects the nodes between them to produce the same messages.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.features.ai.nodes._chat_turn import ChatTurn, Json, chat_message
from vgd_kernel.features.ai.step_totals import USAGES
from vgd_kernel.model import Message, Node
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.cases import Expected, FlowCase, Given
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.serialize import to_jsonable

MAX_RECORDED_CHARS = 200_000
"""The limit for one property as JSON; a larger one does not belong in a flow file."""

_NOT_REPLAYED = frozenset(
    {"_msgid", "chat", "history", "images", "piece", "session", "usage", USAGES}
)


def _recorded(msg: Mapping[str, Any]) -> Json:
    plain = {key: to_jsonable(value) for key, value in msg.items() if key not in _NOT_REPLAYED}
    return {k: v for k, v in plain.items() if len(json.dumps(v)) <= MAX_RECORDED_CHARS}


def _expected(payload: Any) -> Json:
    """Return the expected message, without passage scores, which differ between machines."""
    keys = ("citation", "text")
    if isinstance(payload, list) and all(
        isinstance(each, Mapping) and each.keys() >= set(keys) for each in payload
    ):
        payload = [{key: each[key] for key in keys} for each in payload]
    return _recorded({"payload": payload})


class StepRecorder:
    """Records `ChatTurn.steps`. An agent's tool calls are part of the agent's step."""

    def __init__(self, steps: list[Json], configs: Mapping[str, Node]) -> None:
        self._steps = steps
        self._configs = configs
        self._before: dict[str, Message] = {}

    def _unfinished(self, node: str) -> Json | None:
        return next((s for s in self._steps if s["node"] == node and "gave" not in s), None)

    def _agent(self) -> Json | None:
        agents = (id for id, config in self._configs.items() if builtin_type(config) == "agent")
        return next(filter(None, map(self._unfinished, agents)), None)

    def began(self, node: str, msg: Message) -> None:
        """Record a model's input; an agent that resumes after approval keeps its step."""
        if self._unfinished(node) is None and self._agent() is None:
            self._before[node] = dict(msg)
            got = _expected(msg.get("payload"))
            self._steps.append({"node": node, "kind": "model", "got": got})

    def ended(self, node: str, msg: Message) -> bool:
        """Record the changed message properties; return whether the node has its own step."""
        step = self._unfinished(node)
        if step is not None:
            before = self._before.pop(node, {})
            changed = {k: v for k, v in msg.items() if k == "payload" or v is not before.get(k)}
            step["gave"] = _recorded(changed)
        return step is not None

    def asked(self, id: str, node: str) -> None:
        """Record that a node asked the user a question."""
        if (step := self._unfinished(node) or self._agent()) is not None:
            step["has_asked"] = True
        else:
            self._steps.append({"node": node, "kind": "person", "question": id})

    def answered(self, id: str, answer: str) -> None:
        """Record a user's answer under the output property of the node that asked."""
        for step in self._steps:
            if step.get("question") == id:
                step["gave"] = {}
                path = getattr(self._configs.get(step["node"]), "output", "") or "answer"
                paths.setter(path)(step["gave"], answer)

    def left(self, node: str, msg: Message) -> None:
        """Record the message that reached a *chat out* node."""
        got = _expected(msg.get("payload"))
        self._steps.append({"node": node, "kind": "out", "got": got, "gave": {}})


def case_of(
    node: str,
    name: str,
    turns: Sequence[ChatTurn],
    images: Mapping[str, str],
    passages: Mapping[str, Sequence[Json]],
    *,
    is_live: bool,
) -> FlowCase:
    """Return the test case of a conversation; turns that failed or were stopped are left out.

    Args:
        node: Id of the *chat in* node.
        images: Id of a turn to its image.
        passages: Of the documents that were attached up to each turn, by its id.
        is_live: The models are asked again.

    Raises:
        FlowError: The conversation cannot be played again; says why.
    """
    answered = [turn for turn in turns if turn.state == "done"]
    steps = [step for turn in answered for step in turn.steps]
    _refuse(steps, is_live=is_live)
    stubs: dict[str, list[Message]] = {}
    arrivals: dict[str, list[Message]] = {}
    for step in steps:
        is_stub = step["kind"] == "person" or (step["kind"] == "model" and not is_live)
        if is_stub and "gave" in step:
            stubs.setdefault(step["node"], []).append(step["gave"])
        if "got" in step and "gave" in step and (is_stub or step["kind"] == "out"):
            arrivals.setdefault(step["node"], []).append(step["got"])
    inputs = []
    for index, turn in enumerate(answered):
        image = images.get(turn.id, "")
        if not is_live and len(image) > MAX_RECORDED_CHARS:
            image = ""  # no model will look at it
        msg = chat_message(
            turn.text, "test", image, answered[:index], passages[turn.id], turn.document
        )
        inputs.append(Given(node=node, msg=msg))
    return FlowCase(
        name=name,
        given=tuple(inputs),
        # a model that streams sends pieces between the answers
        expect=tuple(
            Expected(node=id, messages=tuple(messages), mode="contains" if is_live else "subset")
            for id, messages in arrivals.items()
        ),
        stub={id: tuple(answers) for id, answers in stubs.items()},
    )


def _refuse(steps: Sequence[Json], *, is_live: bool) -> None:
    if not steps:
        raise FlowError("The conversation has no completed response. Send a message first.")
    if any(step["kind"] == "person" and "gave" not in step for step in steps):
        raise FlowError(
            "A question in this conversation was answered outside the chat, so its answer was not "
            "recorded. Repeat the conversation and answer in the chat."
        )
    if is_live and any(step.get("has_asked") for step in steps):
        raise FlowError(
            "An agent or graph asked for human input, which is not available in a test. Save the "
            "case with the recorded answers."
        )
    if is_live and not any(step["kind"] == "out" for step in steps):
        raise FlowError(
            "The responses did not reach a chat out node, so a test cannot check them. Add one "
            "and chat again, or save the case with the recorded answers."
        )
