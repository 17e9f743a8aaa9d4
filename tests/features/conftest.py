"""Fixtures for the tests of all features."""

from tests.nodes.conftest import play  # noqa: F401 - a fixture
from tests.nodes.storage.conftest import plant  # noqa: F401 - a fixture
