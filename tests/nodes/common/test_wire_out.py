"""The wire out node: a wire to another worker, where a flow is cut."""

import pytest

from vgd_kernel.model import installed
from vgd_kernel.model.catalog.palette import palette
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.nodes.common.wire_out import WireOutNode
from vgd_kernel.testing import FakeContext
from vgd_kernel.toolkit.distribution.wires import Wires


class Wired:
    """Keeps what is sent over the wire of each id."""

    full = False

    def __init__(self):
        self.sent = []

    def wire(self, id, error):
        self.id = id
        return self

    def send(self, msg):
        self.sent.append(msg)


def test_it_hands_messages_to_the_wire_of_its_id():
    wires = Wired()
    receive = WireOutNode().start(FakeContext(id="a>b", services={Wires: wires}))
    receive({"payload": 1})
    assert (wires.id, wires.sent) == ("a>b", [{"payload": 1}])


def test_a_run_without_wires_says_what_is_missing():
    with pytest.raises(PlatformError, match="Wires"):
        WireOutNode().start(FakeContext())


def test_no_palette_shows_it():
    assert "wire out" in installed().classes
    assert "wire out" not in {entry["type"] for entry in palette(installed())}
