"""What the tests of nodes that ask models share."""

from __future__ import annotations

import pytest
from model_server import ModelServer


@pytest.fixture
def server():
    with ModelServer() as server:
        yield server
