"""Message ids that stay the same when a broker redelivers a message of a persistent session.

MQTT has no message id, only a 16-bit packet id, which a redelivery keeps (3.1.1, 4.4). The id is a
digest of the session, the packet id, the number of times that packet ids have wrapped around, the
topic and the payload.
"""

from __future__ import annotations

from collections.abc import Callable, MutableMapping
from typing import Any

from vgd_kernel.model.llm.questions import DURABLE_PREFIX
from vgd_kernel.model.net.mqtt import MqttMessage
from vgd_kernel.model.runtime.buffering import derived_id

KEY = f"{DURABLE_PREFIX}mqtt-session"

PACKET_IDS = 65_535

SAVE_EVERY = 4096
"""The position is stored this often; it must be known to within half of `PACKET_IDS`."""


class DeliveryIds:
    """Numbers the messages of one session; its position is in the broker node's state."""

    def __init__(self, state: MutableMapping[str, Any]) -> None:
        self._state = state
        self._last: int = state[KEY]["position"] if KEY in state else 0

    def connect(self, new_id: Callable[[], str], *, is_resumed: bool) -> bool:
        """Record a connection. Return whether it starts a new session."""
        if is_resumed and KEY in self._state:
            return False
        self._state[KEY], self._last = {"name": new_id(), "position": 0}, 0
        return True

    def of(self, message: MqttMessage) -> str:
        """Return the id of a message with QoS 1 or 2."""
        ahead = (message.number - self._last - 1) % PACKET_IDS + 1
        if message.again and ahead > PACKET_IDS // 2:
            ahead -= PACKET_IDS
        position, session = self._last + ahead, self._state[KEY]
        self._last = max(self._last, position)
        if self._last - session["position"] >= SAVE_EVERY:
            session["position"] = self._last
        return derived_id(session["name"], position, message.topic, message.payload)
