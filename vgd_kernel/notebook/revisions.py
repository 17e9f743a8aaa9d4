"""Opens the revision store, and displays revisions and diffs in a notebook."""

import html
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime

from vgd_kernel.model.revisions.difference import EntryDifference
from vgd_kernel.services.revisions import FlowRevision, RevisionStore


class Revisions(tuple[FlowRevision, ...]):
    """Revisions of a flow, newest first; a table in a notebook."""

    def _repr_html_(self) -> str:
        rows = "".join(
            f"<tr><td>{each.number}</td><td>{_moment(each):%Y-%m-%d %H:%M}</td>"
            f"<td>{html.escape(each.author)}</td><td>{html.escape(each.message)}</td>"
            f"<td>{each.nodes}</td></tr>"
            for each in self
        )
        heads = "".join(f"<th>{head}</th>" for head in ("", "when", "who", "message", "nodes"))
        return f"<table><thead><tr>{heads}</tr></thead><tbody>{rows}</tbody></table>"


class Differences(tuple[EntryDifference, ...]):
    """The differences between two flows, displayed line by line."""

    def __str__(self) -> str:
        """Return a line per entry, and one per field below it."""
        return "\n".join(map(str, self)) or "no differences"

    __repr__ = __str__


@contextmanager
def revision_store() -> Iterator[RevisionStore]:
    """Open the user's store of revisions, and close it again."""
    from vgd_kernel.app import open_revisions

    store = open_revisions()
    try:
        yield store
    finally:
        store.close()


def _moment(revision: FlowRevision) -> datetime:
    return datetime.fromtimestamp(revision.created).astimezone()
