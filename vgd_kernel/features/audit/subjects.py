"""Derives the resource and action of a request from its method and path. No I/O.

Every entry has both, so this also works for entries from older releases.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from urllib.parse import unquote

_KINDS = {
    "alerts": "alert", "deployments": "deployment", "files": "file", "flow-revisions": "flow",
    "flows": "flow", "jobs": "job", "limits": "limit", "offers": "deployment", "secrets": "secret",
    "servers": "server", "shares": "share", "silences": "silence", "workers": "worker",
    "devices": "device", "upgrades": "upgrade",
}  # fmt: skip

_NAMED_BY_PATH = frozenset({"file", "flow", "limit"})

_ACTIONS = {
    "abort": "rollout aborted", "acknowledge": "acknowledged", "apply": "applied",
    "approval": "approved", "backfills": "backfill requested",
    "cancel": "run cancelled", "drain": "drained", "finish": "rollout finished",
    "messages": "sent a message", "pause": "paused", "preview": "previewed",
    "promotion": "promoted", "questions": "asked", "resume": "resumed", "retry": "retried",
    "rollback": "rolled back", "forget": "device removed", "restart": "restarted",
    "runs": "ran", "scale": "scaled", "start": "started", "stop": "stopped", "undo": "undone",
}  # fmt: skip
"""Actions by the last path segment."""

_BY_METHOD = {"POST": "added", "PUT": "changed", "PATCH": "changed", "DELETE": "removed"}


@dataclass(frozen=True, slots=True)
class Subject:
    """A resource and the action performed on it.

    Attributes:
        kind: ``job``, ``deployment``, ``secret`` …; empty: the entry is no request.
        key: Its name or id in the path; empty: it has none yet.
        action: In the past tense.
    """

    kind: str
    key: str
    action: str


def subject_of(what: str) -> Subject:
    """Return what an entry's ``what`` is about.

    >>> subject_of("POST /user/ada/vgd/api/deployments/pump/stop")
    Subject(kind='deployment', key='pump', action='stopped')
    """
    request = re.fullmatch(r"(\S+) \S*?/vgd/api/([^/\s]+)/?(\S*)", what)
    if request is None:
        return Subject("", "", what)
    method, collection, rest = request.groups()
    kind, action = _KINDS.get(collection, collection), _BY_METHOD.get(method, method)
    if collection == "flow-revisions":
        return Subject(kind, "", "renamed" if rest else "revision saved")
    if collection == "moves":
        return Subject("flow", "", "renamed")
    key, _, below = (rest, "", "") if kind in _NAMED_BY_PATH else rest.partition("/")
    if collection == "offers":
        action = "called"
    elif collection == "upgrades":
        action = "canceled" if below else "started"
    elif below and method in _BY_METHOD:
        action = _ACTIONS.get(below.rpartition("/")[2], f"{action} {below.partition('/')[0]}")
    elif method == "PUT":
        action = {"deployment": "deployed", "file": "saved", "flow": "saved"}.get(kind, "set")
    return Subject(kind, unquote(key), _ACTIONS.get(action, action))
