"""The migrations of what steps have stored in checkpoints."""

from typing import Any


def migrated_input(record: Any, now_s: float) -> Any:
    """Return the record of a waiting table in today's format."""
    match record:
        case [input, msg]:  # 1: as the sql node of earlier releases stored it
            return {"msg": msg, "input": input, "since_s": now_s}
    return record
