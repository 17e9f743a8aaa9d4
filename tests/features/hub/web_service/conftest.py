"""The REST server; its hooks run async tests, so they apply to this folder only."""

from rest_server import *  # noqa: F403 - fixtures and hooks
