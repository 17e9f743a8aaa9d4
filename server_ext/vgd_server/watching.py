"""What a request makes of the thing that it changes, for the audit log.

The thing is read before the handler's method runs and after it, and the answer waits for that. So
a space can tell the hub's service in a header of the answer; the service's log is the one that
nobody in the space can write.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import json
import logging
from collections.abc import Awaitable, Callable
from functools import wraps
from typing import TYPE_CHECKING, Any

from jupyter_server.utils import ensure_async
from tornado import web

from vgd_kernel.features.audit.differences import NODES, Facts, Hidden, difference
from vgd_kernel.features.audit.subjects import Subject, subject_of
from vgd_kernel.features.jobs.model import JobPlan, trigger_text
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed
from vgd_kernel.model.rights import PERMISSIONS
from vgd_kernel.model.secretless import without_secrets
from vgd_server.auditing import CHANGE
from vgd_server.forwarding import ElsewhereError
from vgd_server.people import person_of

if TYPE_CHECKING:
    from vgd_kernel.app import Platform

MOST_NAME = 200

_UNCHANGING = frozenset({"asked", "called", "previewed", "sent a message"})
"""Actions that change no field, and may come many times a second."""

_TOLD_BY_BODY = frozenset({"healing", "silence", "worker"})
"""Kinds whose request says what holds afterwards."""

logger = logging.getLogger(__name__)


def watched(method: Callable[..., Any], permission: str) -> Callable[..., Any]:
    """Return a handler's method that leaves in the handler's ``change`` what it has changed."""
    if PERMISSIONS[permission].action == "read" or not inspect.iscoroutinefunction(method):
        return method

    @wraps(method)
    async def watching(handler: Any, *arguments: Any, **named: Any) -> Any:
        subject = subject_of(f"{handler.request.method} {handler.request.path}")
        if subject.action in _UNCHANGING or subject.kind not in {*_READERS, *_TOLD_BY_BODY}:
            return await method(handler, *arguments, **named)
        watch = _Watch(handler, subject)
        await watch.guarded(watch.begin())
        answers: list[Any] = []
        handler.finish = lambda chunk=None: answers.append(chunk)
        try:
            await method(handler, *arguments, **named)
        finally:
            del handler.finish
        await watch.guarded(watch.end(answers[0] if answers else None))
        return await handler.finish(*answers[:1])

    return watching


def note_change(handler: Any, change: dict[str, Any]) -> None:
    """Say what a request has changed, before it is answered; see `AuditLog.note`."""
    handler.change = change
    if person_of(handler).space:
        handler.set_header(CHANGE, json.dumps(change))


def change_in(header: str) -> dict[str, Any] | None:
    """Return what a space says that it has changed; its owner could have it say anything."""
    try:
        change = json.loads(header)
    except (ValueError, RecursionError):
        return None
    shapes = {"name": str, "id": str, "before": dict, "after": dict}
    if not isinstance(change, dict):
        return None
    return {key: change[key] for key, shape in shapes.items() if isinstance(change.get(key), shape)}


class _Watch:
    """One request."""

    def __init__(self, handler: Any, subject: Subject) -> None:
        self._handler, self._subject, self._key = handler, subject, subject.key
        self._before: Facts | None = None
        self._is_known = True

    async def guarded(self, step: Awaitable[None]) -> None:
        """Take a step; a change is not refused because it cannot be described."""
        try:
            await step
        except (ElsewhereError, VgdError):  # another server describes it, or the method says why
            self._is_known = False
        except Exception:  # boundary: the entry is written without before and after
            logger.exception("the audit log cannot describe %s", self._handler.request.path)
            self._is_known = False

    async def begin(self) -> None:
        if self._subject.action == "promoted":  # it is the deployment of the stage that changes
            self._key += f".{_object(self._handler.request.body).get('to')}"
        self._before = await self._read()

    async def end(self, answer: Any) -> None:
        if not self._is_known:
            return
        subject, body = self._subject, _object(self._handler.request.body)
        self._key = self._key or str(_object(answer).get("id", ""))
        after = body if subject.kind in _TOLD_BY_BODY else await self._read()
        if subject.kind == "flow" and not subject.key:  # a revision, or a new name
            self._key, after = (
                str(body.get("path", "")),
                {k: body.get(k) for k in ("message", "to")},
            )
        if subject.kind == "job" and not (self._before and after):
            self._before, after = _unusual(self._before), _unusual(after)
        was, now = difference(self._before, after, await self._secrets())
        change: dict[str, Any] = {"name": self._key[:MOST_NAME], "before": was, "after": now}
        if subject.kind == "job":
            name = str((after or self._before or {}).get("name", self._key))
            change |= {"id": self._key[:MOST_NAME], "name": name[:MOST_NAME]}
        elif subject.kind == "secret":
            change["name"] = (await _name_of_node(self._handler, self._key))[:MOST_NAME]
        note_change(self._handler, change)

    async def _read(self) -> Facts | None:
        reader = _READERS.get(self._subject.kind)
        return await reader(self._handler, self._key) if reader and self._key else None

    async def _secrets(self) -> list[str]:
        from vgd_kernel.app import secret_store

        stored = await asyncio.to_thread(secret_store(installed()).export)
        return [value for values in (stored or {}).values() for value in values.values()]


def _object(text: Any) -> dict[str, Any]:
    with contextlib.suppress(ValueError, TypeError):
        if isinstance(value := json.loads(text), dict):
            return value
    return {}


async def _platform(handler: Any) -> Platform:
    platform: Platform = await handler.platform()
    return platform


async def _job(handler: Any, id: str) -> Facts | None:
    stored = await asyncio.to_thread((await _platform(handler)).store.jobs.get, id)
    if stored is None:
        return None
    fields = stored.job.model_dump(mode="json", exclude={"id", "created"})
    if stored.job.trigger.kind == "job":
        fields["trigger"]["job"] = ((await _job(handler, stored.job.trigger.job)) or {}).get("name")
    return {**fields, "trigger": trigger_text(fields["trigger"])}


def _unusual(job: Facts | None) -> Facts | None:
    """Return what was said of a job that is added or removed, without the defaults."""
    usual = JobPlan(target="?").model_dump(mode="json")
    return job and {name: value for name, value in job.items() if value != usual.get(name)}


async def _deployment(handler: Any, name: str) -> Facts | None:
    table = (await _platform(handler)).store.deployments

    def read() -> Facts | None:
        row = table.get(name)
        revision = None if row is None else table.revision(name, row.revision)
        if row is None or revision is None:
            return None
        return {
            "revision": row.revision,
            "state": row.desired,
            "replicas": dict(row.replicas),
            "placement": revision.placement.model_dump(exclude_defaults=True),
            "environment": {key: Hidden(value) for key, value in revision.environment.items()},
            NODES: _nodes(revision.flow),
        }

    return await asyncio.to_thread(read)


async def _flow(handler: Any, path: str) -> Facts | None:
    try:
        file = await ensure_async(handler.contents_manager.get(path, type="file", format="text"))
        document = await asyncio.to_thread(FlowDocument.from_json, file["content"])
    except (web.HTTPError, VgdError):
        return None
    return {NODES: await asyncio.to_thread(_nodes, document.entries())}


def _nodes(entries: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return entries in which what their types know as secret is `Hidden`."""
    registry = installed()
    return [
        {key: plain[key] if key in plain else Hidden(value) for key, value in entry.items()}
        for entry in entries
        for plain in [without_secrets(entry, registry)]
    ]


async def _secret(handler: Any, node: str) -> Facts | None:
    stored = await asyncio.to_thread((await _platform(handler)).secrets.export)
    return {name: Hidden(value) for name, value in (stored or {}).get(node, {}).items()}


async def _name_of_node(handler: Any, id: str) -> str:
    """Return what a deployment calls the node that a secret belongs to, with the id."""
    table = (await _platform(handler)).store.deployments

    def look() -> str:
        for row in table.all():
            revision = table.revision(row.name, row.revision)
            for entry in revision.flow if revision else ():
                if entry["id"] == id and entry.get("name"):
                    return f"{entry['name']} ({id})"
        return id

    return await asyncio.to_thread(look)


_READERS: dict[str, Callable[[Any, str], Awaitable[Facts | None]]] = {
    "deployment": _deployment,
    "flow": _flow,
    "job": _job,
    "secret": _secret,
}

__all__ = ("change_in", "note_change", "watched")
