"""Messages that are handed to the nodes of a run from outside."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from vgd_kernel.engine.limits import Limits
from vgd_kernel.engine.load import Load
from vgd_kernel.engine.running_node import RunningNode
from vgd_kernel.engine.scheduler import Scheduler
from vgd_kernel.engine.tracer import Tracer
from vgd_kernel.model.errors import UnknownNodeError
from vgd_kernel.model.message import GIVEN_KEY, Message


class Feeding:
    """The part of a `Run` that takes messages, and says when it has room for more."""

    tracer: Tracer
    _limits: Limits
    _new_id: Callable[[], str]
    _nodes: dict[str, RunningNode]
    _scheduler: Scheduler

    def _node(self, id: str) -> RunningNode:
        node = self._nodes.get(id)
        if node is None:
            known = ", ".join(f'"{known}"' for known in list(self._nodes)[:8]) or "none"
            raise UnknownNodeError(
                f'no node "{id}" runs here; expected one of the running nodes ({known}). '
                "Use the id of a node that is not disabled and has no problem."
            )
        return node

    def send(self, node_id: str, msg: Message) -> None:
        """Hand a message to a node's input; ``{}`` presses an inject node.

        Args:
            node_id: Id of the node.
            msg: Owned by the node from now on; gets a ``_msgid`` when it has none.

        Raises:
            UnknownNodeError: No such node runs.
        """
        node = self._nodes.get(node_id) or self._node(node_id)
        if not msg.get("_msgid"):
            msg["_msgid"] = self._new_id()
        if self.tracer.is_on:
            self.tracer.offer(node, msg)
        node.extra += 1
        node.inbox.deliver(msg)

    def send_all(self, node_id: str, msgs: Sequence[Message]) -> None:
        """Hand messages to a node's input, for a fraction of the price of `send`.

        Args:
            node_id: Id of the node.
            msgs: Each has a ``_msgid``, as messages have that a node has sent.

        Raises:
            UnknownNodeError: No such node runs.
        """
        node = self._node(node_id)
        node.extra += len(msgs)
        self._scheduler.deliver_all(node.inbox, msgs)

    def inject(self, node_id: str, msg: Message) -> None:
        """Hand a message to a node as a person does.

        An inject node sends its own message, overridden by the properties of ``msg``. Every other
        node, with or without a button, receives ``msg`` as it would over a wire.

        Raises:
            UnknownNodeError: No such node runs.
        """
        config = self._node(node_id).plan.config
        if msg and config is not None and config.merges_sent_properties:
            msg = {"_msgid": msg.get("_msgid"), GIVEN_KEY: msg}
        self.send(node_id, msg)

    def uncount(self, node_id: str) -> None:
        """Take back that a node received a message: a hook held it back, and it never came.

        Raises:
            UnknownNodeError: No such node runs.
        """
        self._node(node_id).extra -= 1

    async def room(self, node_id: str) -> None:
        """Wait until the flow of a node can take more messages; for senders of many.

        Raises:
            UnknownNodeError: No such node runs.
        """
        await self._limits.room(self._node(node_id).plan.container)

    def load(self, node_id: str) -> Load:
        """Return what waits in the flow of a node, and who must know when that is too much.

        Raises:
            UnknownNodeError: No such node runs.
        """
        return self._limits.of(self._node(node_id).plan.container)


__all__ = ("Feeding",)
