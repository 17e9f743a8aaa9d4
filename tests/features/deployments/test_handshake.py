"""The frozen part of the protocol. Workers of every release rely on it: only add to these lists."""

import pytest
from placing import card

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster import handshake
from vgd_kernel.services.heavy.task import perform_task

CARD = (
    "name host port pulse_port token labels resources version pid embedded secure wires_address "
    "wires_key protocol home capabilities reserved uplink hostname fingerprint"
)
REQUESTS = {
    "beat": "since free",
    "leader": "term schedulers join_addresses",
    "cluster": "cluster",
    "certify": "",
    "trust": "certificate revoked barred doors",
    "ping": "",
    "clone": "reason",
    "follow": "name after state_version",
    "stop": "name epoch",
    "upgrade": "upgrade step expected is_canceled version python requires lock timeout_s soak_s",
    "wheels": "lock skip",
    "blob": "digest size offset data",
}


def test_the_card_and_the_requests_keep_their_fields():
    assert handshake.PROTOCOL == 4
    assert card("a").to_json().keys() >= set(CARD.split())
    assert {op: " ".join(fields) for op, fields in handshake.REQUESTS.items()} == REQUESTS


@pytest.mark.parametrize("version", ["", "0.1.0", "999", handshake.RELEASE + "1"])
def test_every_other_version_is_outdated_and_exchanges_no_tasks(version):
    assert handshake.is_outdated(version)
    with pytest.raises(PlatformError, match="Install the same version"):
        perform_task(b"", None, arrow=False, release=version)
