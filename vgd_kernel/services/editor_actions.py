"""The effects of Node-RED's Deploy, inject and debug buttons.

The admin API and the player of recorded Node-RED cases share them, so the cases test the API.
"""

import logging
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, check_entries
from vgd_kernel.toolkit.js.values import truthy

TOGGLE = "__debug_active__"
"""Key of a message that switches a debug node; see `vgd_kernel.nodes.common.debug`."""

DEBUG_STATES = {"enable": 200, "disable": 201}
"""The HTTP status with which Node-RED confirms each state."""

OWN_PROPERTIES = "__user_inject_props__"
"""Key of a message whose properties an inject node sends in place of its own."""

logger = logging.getLogger(__name__)


def accepted(entries: Any) -> list[Entry]:
    """Validate entries. Of several with the same ID, the last one is used, as in Node-RED.

    Raises:
        FlowSyntaxError: See `check_entries`.
    """
    try:
        return check_entries(entries)
    except FlowSyntaxError:
        if not isinstance(entries, list) or not all(isinstance(entry, dict) for entry in entries):
            raise
        last = {str(entry.get("id")): entry for entry in entries}
        if len(last) == len(entries):
            raise
        checked = check_entries(list(last.values()))
    logger.warning(
        "Skipped entries whose ID is reused by a later entry: %d", len(entries) - len(last)
    )
    return checked


def press_node(run: Run | None, id: str, body: dict[str, Any]) -> int:
    """Press a node's button, and return the HTTP status."""
    if run is None or run.plan_of(id) is None:
        return 404
    run.send(id, body if truthy(body.get(OWN_PROPERTIES)) else {})
    return 200


def switch_node(run: Run | None, id: str, state: str) -> int:
    """Set a debug node to ``enable`` or ``disable``, and return the HTTP status."""
    plan = run.plan_of(id) if run is not None else None
    if run is None or plan is None or state not in DEBUG_STATES:
        return 404
    if plan.config is not None and plan.config.spec.button == "toggle":
        run.send(id, {TOGGLE: state == "enable"})
    return DEBUG_STATES[state]
