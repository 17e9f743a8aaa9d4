"""Names the variables of nodes that send messages, whose types declare no name for their data."""

import re
from collections.abc import Mapping

from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.builder.variable_names import origins_of

_OUTPUTS = {
    "batch": "batched {}",
    "catch": "errors",
    "change": "changed {}",
    "complete": "completed {}",
    "csv": "converted {}",
    "debug": "logged {}",
    "delay": "delayed {}",
    "exec": "command output",
    "file": "saved {}",
    "file in": "file content",
    "html": "elements",
    "http in": "incoming requests",
    "http request": "responses",
    "join": "joined {}",
    "json": "converted {}",
    "range": "scaled {}",
    "rbe": "filtered {}",
    "sort": "sorted {}",
    "split": "parts of {}",
    "status": "status updates",
    "switch": "routed {}",
    "template": "rendered {}",
    "watch": "changed files",
    "xml": "converted {}",
    "yaml": "converted {}",
}
"""The words for the output of a type. The braces stand for the subject of the messages."""


def message_name(id: str, entries: Mapping[str, Entry], registry: Registry) -> str:
    """Return words such as "scaled temperature"; empty for a tab, config node or unknown type."""
    cls = registry.get(entries[id]["type"]) if id in entries else None
    if cls is None or cls.spec.config or not (cls.spec.inputs or cls.spec.outputs):
        return ""
    origins = origins_of(id, entries, registry)
    subjects = map(_subject, [entries[id], *origins])
    subject = next(filter(None, subjects), "messages")
    default = "processed {}" if origins else "{}"
    return _OUTPUTS.get(builtin_type(cls), default).format(subject)


def _subject(entry: Mapping[str, object]) -> str:
    """Return a node's name, or else the last word of its topic."""
    words = re.findall(r"[^\W\d_]\w*", str(entry.get("topic") or ""))
    return str(entry.get("name") or "".join(words[-1:]))
