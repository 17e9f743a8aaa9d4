"""The ids of a persistent session's messages."""

import copy

from vgd_kernel.nodes.network._mqtt_broker import PACKET_IDS, DeliveryIds
from vgd_kernel.toolkit.net.mqtt import MqttMessage


def message(position, *, again=False):
    return MqttMessage("t", b"1", 1, number=(position - 1) % PACKET_IDS + 1, again=again)


def test_equal_messages_differ_after_a_wrap_and_a_redelivery_does_not():
    state = {}
    ids = DeliveryIds(state)
    assert ids.connect(lambda: "first", is_resumed=False)
    positions = range(1, 2 * PACKET_IDS + 10, 5)
    seen = {position: ids.of(message(position)) for position in positions}
    assert len(set(seen.values())) == len(positions)
    restarted = DeliveryIds(copy.deepcopy(state))
    assert not restarted.connect(lambda: "unused", is_resumed=True)
    for position in positions[-4:]:
        assert restarted.of(message(position, again=True)) == seen[position]
    restarted.connect(lambda: "second", is_resumed=False)
    assert restarted.of(message(1)) != seen[1]
