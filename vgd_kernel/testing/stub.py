"""The node that stands in for another one in a test case."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from pydantic import Field

from vgd_kernel.model import Context, Node, NodeSpec, Receive
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.message import clone
from vgd_kernel.model.values.serialize import from_jsonable

_INHERITED = ("id", "z", "g", "name", "wires")
"""The entry keys that a stub inherits."""


class Stub(Node):
    """Responds to the n-th message with its n-th answer, and then repeats the last answer.

    **Output**: the input message with the answer's properties. Without answers, it is unchanged.
    """

    spec = NodeSpec(
        type="vgd-test-stub", category="test", color="#DDDDDD", icon="debug", reaches="nothing"
    )

    answers: list[Message] = Field(default_factory=list)

    def start(self, ctx: Context) -> Receive:
        send = ctx.send
        answers: list[Message] = [from_jsonable(answer) for answer in self.answers]
        count = 0

        def receive(msg: Message) -> None:
            nonlocal count
            if answers:
                msg.update(clone(answers[min(count, len(answers) - 1)]))
                count += 1
            send(msg)

        return receive


def with_stubs(document: FlowDocument, stubs: Mapping[str, Iterable[Message]]) -> FlowDocument:
    """Return a copy of a flow with nodes replaced by stubs, given their responses by ID."""
    entries: list[dict[str, Any]] = document.entries()
    for index, entry in enumerate(entries):
        if entry["id"] in stubs:
            fields = {key: entry[key] for key in _INHERITED if key in entry}
            answers = [dict(answer) for answer in stubs[entry["id"]]]
            entries[index] = {**fields, "type": Stub.spec.type, "answers": answers}
    return FlowDocument(entries)
