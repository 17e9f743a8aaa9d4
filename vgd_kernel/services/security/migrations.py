"""The migrations of an authority's ledger, which is rewritten at its next change."""

from typing import Any


def migrated_ledger(data: dict[str, Any]) -> dict[str, Any]:
    """Return the JSON of a ledger in today's format."""
    # 1: earlier releases kept the shared and the used tokens in a list of their own
    return {**data, "invitations": [*data["invitations"], *data.get("enrollments", ())]}
