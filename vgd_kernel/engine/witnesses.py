"""Tells witnesses of the streams that nodes write; see `vgd_kernel.model.witness`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine import diagnosis
from vgd_kernel.engine.commons import Cooperating
from vgd_kernel.model.faults import Fault
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node
from vgd_kernel.model.pieces import Pieces
from vgd_kernel.model.witness import Witness

if TYPE_CHECKING:
    from vgd_kernel.engine.node_context import World


class Witnessing(Cooperating):
    """Implements `vgd_kernel.model.witness.WitnessContext` for the context of a node."""

    __slots__ = ()
    _world: World

    def configs(self) -> Mapping[str, Node]:
        """Return the config of each node that runs here."""
        plans = {id: node.plan.config for id, node in self._world.nodes.items()}
        return {id: config for id, config in plans.items() if config is not None}

    def failure(self, node: str) -> str:
        """Return why a node did not start; empty when it did."""
        return " ".join(map(str, self.commons.left_out.get(node, ())))

    def obstacle(self, is_end: diagnosis.IsEnd) -> Fault | None:
        """Return a left-out node that keeps this node's messages from arriving."""
        return diagnosis.obstacle(self._world, self._ctx.id, is_end)

    def offered(self, name: str) -> Mapping[str, Callable[..., Any]]:
        """Return what answers a question, by id of the nodes that do."""
        offers = self.commons.offers
        return {id: own[name].answer for id, own in offers.items() if name in own}

    def witness(self, msgid: str, witness: Witness) -> Callable[[], None]:
        """Make somebody the witness of a message; return what ends that."""
        witnesses = self._world.witnesses
        witnesses[msgid] = witness

        def forget() -> None:
            witnesses.pop(msgid, None)

        return forget

    def pieces(self, msg: Message, *, send: bool = True) -> Pieces:
        """Begin the answer to a message as a stream; its witness hears of both ends."""
        pieces = super().pieces(msg, send=send)
        witness = self._world.witnesses.get(str(msg.get("_msgid", "")))
        if witness is not None:
            witness.began(self._ctx.id, msg)
            pieces.on_end = partial(witness.ended, self._ctx.id)
        return pieces


__all__ = ("Witnessing",)
