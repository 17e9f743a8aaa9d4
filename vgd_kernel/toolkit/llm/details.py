"""Formats the sources, tool calls and errors of a model's answer as size-limited text."""

import json
from collections.abc import Mapping
from typing import Any

from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.values.serialize import to_jsonable
from vgd_kernel.toolkit.values.well_formed import well_formed

MAX_DETAIL_CHARS = 4_000
"""The limit for a tool's arguments and result, a source's text and an error."""

MAX_DETAILS = 100
"""Tool calls, and sources, of one turn."""


def listed_sources(msg: Message) -> list[dict[str, Any]]:
    """Return the ``number``, ``title``, ``text`` and ``url`` of each of ``msg.sources``."""
    sources = msg["sources"][:MAX_DETAILS] if isinstance(msg.get("sources"), list) else ()
    return [_source(source, number) for number, source in enumerate(sources, 1)]


def _source(source: Any, place_in_list: int) -> dict[str, Any]:
    row = source if isinstance(source, Mapping) else {"citation": source}
    about = {**row["metadata"], **row} if isinstance(row.get("metadata"), Mapping) else row
    origin = str(about.get("url") or about.get("source") or "")
    number = row.get("number")
    return {
        "number": number if isinstance(number, int) else place_in_list,
        "title": detail_text(row.get("citation") or about.get("title") or origin),
        "text": detail_text(row.get("text") or ""),
        "url": detail_text(origin) if origin.startswith(("http://", "https://")) else "",
    }


def detail_text(value: Any, most: int = MAX_DETAIL_CHARS) -> str:
    """Return a value as text of a bounded length: a text as it is, anything else as JSON."""
    if not isinstance(value, str):
        value = json.dumps(to_jsonable(value), indent=2, ensure_ascii=False)
    rest = f"… ({len(value) - most:,} more characters)" if len(value) > most else ""
    return f"{well_formed(value[:most])}{rest}"
