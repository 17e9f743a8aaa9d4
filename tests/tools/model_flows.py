"""Flows that ask a model, built as a notebook builds them."""

from __future__ import annotations

import queue

from patience import PATIENCE_S

from vgd_kernel import Flow
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.toolkit.telemetry.events import StatusChanged

"""The first question of a process waits for LangChain's import, on a machine that may be busy."""


class ModelFlow(Flow):
    """The chat model ``model``, one ``node`` that asks it, and ``out`` for answers and errors."""

    def __init__(self, url, type="chat", *, model=None, **config):
        super().__init__()
        self.add("chat model", id="model", **{"url": url, "model": "test", **(model or {})})
        out = self.add("debug", id="out")
        node = self.add(type, id="node", model="model", **config)
        for port in range(len(node.entry["wires"])):
            self.wire("node", "out", port=port)
        self.add("catch", id="catch", scope=["node"]) >> out

    def add_tool(self, work, **config):
        """Wire a node, or a function, between a tool and its return, and give it to the agent."""
        tool = self.add("tool", **config)
        tool >> self.add(work) >> self.add("link out", mode="return")
        self.update("node", {"tools": [*self["node"].entry["tools"], tool.id]})

    def ask(self, payload=None, **properties):
        """Return the answer of the live run, or the message that the catch node got."""
        msg = {"payload": payload, **properties}
        return self.live.call(msg, input="node", output="out", timeout_s=PATIENCE_S)

    def listen(self, msgid):
        """Return a queue of (kind, payload) of the pieces that are written for a message."""
        pieces, follow = queue.Queue(), self.live.engine.shared_state.follow
        engine_loop().call(follow, msgid, lambda piece, value: pieces.put((piece.kind, value)))
        return pieces

    def follow(self, payload, **properties):
        """Send a question, whose id is ``asked: PAYLOAD``, and `listen` to it."""
        pieces = self.listen(f"asked: {payload}")
        self.live.send("node", {"_msgid": f"asked: {payload}", "payload": payload, **properties})
        return pieces

    def settled(self):
        """Return what has reached ``out`` when nothing goes on any more."""
        assert self.live.wait(PATIENCE_S)
        return list(self.live.messages("out"))

    def statuses(self):
        """Return the texts that have stood below the node."""
        changes = (event for event in self.live.events() if isinstance(event, StatusChanged))
        return [change.text for change in changes if change.node == "node"]


def pieces_up_to(pieces, kind):
    """Return the pieces of a queue up to the next one of a kind."""
    taken = [pieces.get(timeout=PATIENCE_S)]
    while taken[-1][0] not in (kind, "error"):
        taken.append(pieces.get(timeout=PATIENCE_S))
    return taken
