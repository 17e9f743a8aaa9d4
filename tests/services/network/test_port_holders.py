"""A server that finds another one on its port says which process that is."""

import os

import pytest

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import FlowHttpServer, bind
from vgd_kernel.services.network.port_holders import Holder, PortHolders


def test_a_second_server_names_the_first(tmp_path):
    with bind("127.0.0.1", 0) as taken:
        port, holders = taken.getsockname()[1], PortHolders(tmp_path)
        holders.record(Holder("server", "127.0.0.1", port))
        server = FlowHttpServer(NetworkSettings(http_port=port), holders)
        with pytest.raises(FlowError, match=f"another VisualGridDev server .process {os.getpid()}"):
            server._bind("server")
