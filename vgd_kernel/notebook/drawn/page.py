"""Sends records to JupyterLab's extension, which writes them into the notebook's metadata.

This does not use the canvas's comm, since changes must arrive when no canvas is on screen. The
origin of a request (see `notebook`) has the ``session`` that records are addressed to, an id of the
``page``, and the revision of each record that this page has ``received``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vgd_kernel.notebook.comms import create_comm
from vgd_kernel.notebook.drawn.record import Record

COMM_ID = "vgd.changes"
"""A comm that is never opened, so every page receives it, even one that loaded later."""

_sent: dict[tuple[str, str], Record] = {}
"""The latest record that was sent, by page and key."""


def send_record(origin: Mapping[str, Any], record: Record, *, save: bool = False) -> None:
    """Have the page store a record; with ``save``, it also saves the notebook."""
    _sent[str(origin.get("page")), record.key] = record
    data = {"session": origin["session"], "record": record.to_json(), "save": save}
    create_comm(comm_id=COMM_ID, primary=False).send(data)


def records_in_transit(origin: Mapping[str, Any], flow: str | None = None) -> list[Record]:
    """Return the records that had not reached the page when it sent a request."""
    received = origin.get("received") or {}
    return [
        record
        for (page, key), record in list(_sent.items())
        if page == origin.get("page")
        and flow in (None, record.sheet.flow)
        and received.get(key) != record.revision
    ]
