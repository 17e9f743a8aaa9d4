"""Rollouts, which replace and evaluate revisions, and the history of their outcomes."""

from typing import Literal, cast

DEFAULT_ROLLOUT = cast("Literal['at-once']", b"at-once".decode())
"""The default of ``rollout`` arguments: waves on a group of devices, otherwise ``at-once``. It
equals the published default, but ``is`` distinguishes it from an explicit choice."""
