"""The messages in the last checkpoint of a replica that does not run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from vgd_kernel.engine.custody import DEAD_LETTERS, PENDING
from vgd_kernel.engine.ledger import Key
from vgd_kernel.features.deployments.table_pieces import read_state
from vgd_kernel.features.healing.incidents import Json
from vgd_kernel.model.holding import group_in, loss_in, message_in
from vgd_kernel.services.dead_letters import dead_letter

REASON = "The replica that held the message was removed by a deploy, a rollout or scaling."


def dead_letters_in(values: Mapping[Key, bytes]) -> Iterator[Json]:
    """Yield a dead letter for each message in the logs of a stopped replica's checkpoint."""
    for name, pieces in (read_state(values) or {}).get("logs", {}).items():
        for piece in pieces:
            if name == DEAD_LETTERS:
                yield piece
            elif loss := loss_in(piece):
                node = piece.get("node", name)
                yield dead_letter(node, node, loss, {}) | {"is_whole": False}
            elif (msg := message_in(piece) or group_in(piece)) is not None:
                node = piece["node"] if name == PENDING else name
                yield dead_letter(node, node, REASON, msg)
