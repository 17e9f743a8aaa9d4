"""Reads verdicts from the revisions of a deployment's history, as the REST API returns them."""

from collections.abc import Mapping, Sequence
from typing import Any

Revisions = Sequence[Mapping[str, Any]]


def last_change(revisions: Revisions) -> Mapping[str, Any]:
    """Return the newest revision that is not a rollback."""
    return next(each for each in reversed(revisions) if each["restores"] is None)


def is_rejected(revisions: Revisions, number: int) -> bool:
    """Return whether a revision was rolled back by its own rollout.

    A revision that stayed and was rolled back later has the same verdict, but got it only after
    the rollback had been added.
    """
    if not 0 < number < len(revisions):
        return False
    revision, rollback = revisions[number - 1], revisions[number]
    return bool(revision["verdict"] == "rolled back" and revision["ended"] <= rollback["created"])


def verdict_line(revision: Mapping[str, Any]) -> str:
    """Return a revision's verdict on one line, with the name of its deployment."""
    return " ".join(f'Deployment "{revision["flow"]}": {revision["text"]}'.split())
