"""JSON Lines logging to standard output, for log collectors.

It also adds the log lines of deployments to this process's log, if that is enabled.
"""

import json
import logging
import sys
import threading
from collections.abc import Mapping
from typing import Any

from vgd_kernel.toolkit.security.redaction import redact

LEVELS = {
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "warn": logging.WARNING,
    "error": logging.ERROR,
}
"""The levels of a flow's log as those of `logging`."""

_FIELDS = ("flow", "node", "msgid", "cause", "trace")

_deployments = logging.getLogger("vgd_kernel.deployments")
_logs_deployments = threading.Event()  # in a text log the flows would drown the server's own lines


class JsonLines(logging.Formatter):
    """Formats ``time``, ``level``, ``logger``, ``text`` and the fields from `about` as JSON."""

    def format(self, record: logging.LogRecord) -> str:
        line = {
            "time": record.created,
            "level": record.levelname.lower(),
            "logger": record.name,
            "text": redact(record.getMessage()),
            **fields_of(record),
        }
        if record.exc_info:
            line["exception"] = redact(self.formatException(record.exc_info))
        return json.dumps(line)


def about(line: Mapping[str, Any]) -> dict[str, Any]:
    """Return the logging ``extra`` for a line of a flow's log, given as a JSON object."""
    return {"vgd": {name: line[name] for name in _FIELDS if line.get(name)}}


def fields_of(record: logging.LogRecord) -> Mapping[str, Any]:
    return getattr(record, "vgd", {})


def json_handler() -> logging.Handler:
    handler = logging.StreamHandler(sys.stdout)
    handler.setFormatter(JsonLines())
    return handler


def log_deployments(*, on: bool) -> None:
    """Set whether this process's log includes the log lines of deployments."""
    (_logs_deployments.set if on else _logs_deployments.clear)()


def log_deployment_line(flow: str, line: Mapping[str, Any]) -> None:
    if _logs_deployments.is_set():
        level = LEVELS.get(line["level"], logging.INFO)
        _deployments.log(level, "%s", line["text"], extra=about({**line, "flow": flow}))
