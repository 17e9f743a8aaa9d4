"""Server hooks that write an audit log entry for each modifying request.

The resource is read before and after the handler runs, and the response waits for that. A space can
therefore report the change in a response header to the hub's service, whose log the space's users
cannot write.
"""

import asyncio
import contextlib
import json
import logging
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from functools import cache
from typing import Any

from vgd_server.forwarding import CHANGE, ElsewhereError
from vgd_server.hooks import ExtensionHooks
from vgd_server.people import person_of
from vgd_server.routes import Parts, declared, parts_for

from vgd_kernel.feature import FeatureError
from vgd_kernel.features.audit.differences import Facts, Hidden, difference
from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.audit.search import Subject, subject_of
from vgd_kernel.model.errors import PlatformError, VgdError
from vgd_kernel.model.registry import installed
from vgd_kernel.settings import state_folder
from vgd_kernel.toolkit.security.secret_stripping import without_secrets

MAX_NAME_LENGTH = 200

_UNCHANGING = frozenset({"asked", "called", "previewed", "sent a message"})
"""Actions that change no field, and may come many times a second."""

logger = logging.getLogger("vgd_server.watching")  # logging configurations name it


def _load(app: Any) -> None:
    settings = app.settings["vgd_settings"]
    app.settings["vgd_audit"] = cache(lambda: AuditLog(state_folder(settings(), app.root)))


@cache
def watches_of(parts: Parts) -> dict[str, type]:
    """Return the watches that some parts declare, by the kind of resource."""
    watches = dict(declared("WATCHES", parts))
    kinds = {subject_of(f"PUT /vgd/api{path}").kind for path, _ in declared("ROUTES", parts)}
    if unknown := sorted(watches.keys() - kinds):
        raise FeatureError(
            f'WATCHES names "{unknown[0]}", which no route changes. Use one of: '
            f"{', '.join(sorted(kinds))}."
        )
    return watches


async def _watch(handler: Any, method: Callable[[], Awaitable[Any]]) -> Any:
    """Run a handler method, and store what it changed in ``handler.change``."""
    subject = subject_of(f"{handler.request.method} {handler.request.path}")
    parts = parts_for(handler.request.path, handler.settings["base_url"])
    kind = watches_of(parts).get(subject.kind)
    if kind is None or subject.action in _UNCHANGING:
        return await method()
    watch = kind(handler, subject)
    await watch.guarded(watch.begin())
    answers: list[Any] = []
    handler.finish = lambda chunk=None: answers.append(chunk)
    try:
        await method()
    finally:
        del handler.finish
    await watch.guarded(watch.end(answers[0] if answers else None))
    return await handler.finish(*answers[:1])


def _note_request(handler: Any, permission: str) -> None:
    what = f"{handler.request.method} {handler.request.path}"
    note(handler, permission, what, handler.get_status())


def note(handler: Any, permission: str, what: str, status: int) -> None:
    """Write an entry for a request and its outcome.

    Args:
        permission: The permission that the request requires.
        what: The method and path.
    """
    try:
        person = person_of(handler) if handler.current_user else None
        log = handler.settings["vgd_audit"]()
    except PlatformError:
        return  # without settings, the request failed and changed nothing
    log.note(
        what,
        status,
        who=person.username if person else "",
        address=person.address if person else str(handler.request.remote_ip),
        space=person.space if person else "",
        permission=permission,
        change=getattr(handler, "change", None),
    )


def note_change(handler: Any, change: dict[str, Any]) -> None:
    """Record what a request changed, before responding; see `AuditLog.note`."""
    handler.change = change
    if person_of(handler).space:
        handler.set_header(CHANGE, json.dumps(change))


def change_in(header: str) -> dict[str, Any] | None:
    """Parse the change that a space reports. The header is untrusted input."""
    try:
        change = json.loads(header)
    except ValueError, RecursionError:
        return None
    shapes = {"name": str, "id": str, "before": dict, "after": dict}
    if not isinstance(change, dict):
        return None
    return {key: change[key] for key, shape in shapes.items() if isinstance(change.get(key), shape)}


class Watch:
    """Describes the change made by a request whose body is the resource's new state.

    A routes module maps each kind of `Subject` in ``WATCHES`` to this class or to a subclass of
    `StoredWatch`.

    Attributes:
        key: The name or ID of the resource; empty until it has one.
        before: The resource's fields before the request; None if it did not exist.
    """

    def __init__(self, handler: Any, subject: Subject) -> None:
        self.handler, self.subject, self.key = handler, subject, subject.key
        self.before: Facts | None = None
        self._is_known = True

    @property
    def body(self) -> dict[str, Any]:
        """The request's body; empty unless it is a JSON object."""
        return _object(self.handler.request.body)

    async def guarded(self, step: Awaitable[None]) -> None:
        """Await a step, so that a failure to describe a change does not block the change."""
        try:
            await step
        except ElsewhereError, VgdError:  # another server or the handler reports it
            self._is_known = False
        except Exception:  # boundary: the entry is written without before and after
            logger.exception("Cannot write an audit log entry for %s", self.handler.request.path)
            self._is_known = False

    async def begin(self) -> None:
        """Run before the handler's method."""

    async def end(self, answer: Any) -> None:
        """Record the change, given the handler's response."""
        if self._is_known:
            self.key = self.key or str(_object(answer).get("id", ""))
            note_change(self.handler, await self.change(await self.after()))

    async def after(self) -> Facts | None:
        """Return the resource's fields after the request."""
        return self.body

    async def change(self, after: Facts | None) -> dict[str, Any]:
        """Return the resource's name and changed fields, without secrets."""
        from vgd_kernel.app import secret_store  # loads the engine

        secrets = await asyncio.to_thread(secret_store(installed()).values)
        was, now = difference(self.before, after, secrets)
        return {"name": self.key[:MAX_NAME_LENGTH], "before": was, "after": now}


class StoredWatch(Watch, ABC):
    """Describes a change by reading the resource before and after the request."""

    @abstractmethod
    async def read(self, key: str) -> Facts | None:
        """Return the fields of a resource, or None if it does not exist."""

    async def begin(self) -> None:
        self.before = await self.read(self.key) if self.key else None

    async def after(self) -> Facts | None:
        return await self.read(self.key) if self.key else None


def _object(text: Any) -> dict[str, Any]:
    with contextlib.suppress(ValueError, TypeError):
        if isinstance(value := json.loads(text), dict):
            return value
    return {}


def node_facts(entries: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return flow entries with their secret fields wrapped in `Hidden`."""
    registry = installed()
    return [
        {key: plain[key] if key in plain else Hidden(value) for key, value in entry.items()}
        for entry in entries
        for plain in [without_secrets(entry, registry)]
    ]


HOOKS = ExtensionHooks(load=_load, around_change=_watch, after_change=_note_request)
