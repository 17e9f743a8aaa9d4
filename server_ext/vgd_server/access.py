"""Permission checks and decorators for handlers: Jupyter's login, Authorizer, then roles."""

import inspect
import time
from collections.abc import Callable
from functools import partial, wraps
from typing import Any, TypeVar, cast

from jupyter_server.auth.decorator import authorized, ws_authenticated
from jupyter_server.utils import ensure_async
from tornado import web

from vgd_kernel.model.rights import EDITING, PERMISSIONS
from vgd_server.forwarding import (
    ELECTION_WAIT_S,
    IN_SPACE,
    ElsewhereError,
    Forwarder,
    enter_named_space,
    identity_headers,
)
from vgd_server.hooks import hooks
from vgd_server.people import person_of

MethodT = TypeVar("MethodT", bound=Callable[..., Any])

RESOURCE = "vgd"
"""The resource name that is passed to Jupyter's Authorizer."""


def allowed(
    permission: str, *, share: str = "", verbatim: bool = False
) -> Callable[[MethodT], MethodT]:
    """Restrict a handler method to users who have a permission.

    The server's Authorizer must grant the permission's action (``read``, ``write``, ``execute``) on
    the resource ``vgd``, and one of the user's roles must grant the permission itself. If the
    platform runs in another process, the request is forwarded there. Everything that is sent to a
    user who cannot edit the item is masked (`vgd_server.viewers`).

    Args:
        permission: One of `vgd_kernel.model.rights.PERMISSIONS`.
        share: The kind of share that opens the method to a hub's guests, who are rejected without
            it; see `vgd_kernel.features.hub.guests`.
        verbatim: Mask only the space's own secrets, because masking by name breaks the response.
    """
    return _guarded(permission, share, verbatim, web.authenticated)


def allowed_socket(
    permission: str, *, share: str = "", verbatim: bool = False
) -> Callable[[MethodT], MethodT]:
    """Like `allowed`, for opening a WebSocket, which cannot be redirected to a login page."""
    return _guarded(permission, share, verbatim, ws_authenticated)


async def permissions(handler: Any) -> list[str]:
    return [name for name in person_of(handler).permissions if await _is_authorized(handler, name)]


async def has_permission(handler: Any, permission: str) -> bool:
    has = permission in person_of(handler).permissions
    return has and await _is_authorized(handler, permission)


async def _is_authorized(handler: Any, permission: str) -> bool:
    action = PERMISSIONS[permission].action
    authorizer, user = handler.authorizer, handler.current_user
    return bool(await ensure_async(authorizer.is_authorized(handler, user, action, RESOURCE)))


async def is_viewer(handler: Any, resource: str) -> bool:
    """Return whether the user cannot edit ``flows``, ``deployments`` or ``jobs``.

    For any other resource, such as ``workers``, return whether they can edit none of the three.
    """
    needed = EDITING & {f"{resource}:change"} or EDITING
    may_edit = [await has_permission(handler, name) for name in needed]
    return not any(may_edit) and needed.isdisjoint(person_of(handler).may_edit)


def _guarded(
    permission: str, share: str, verbatim: bool, authenticated: Any
) -> Callable[[MethodT], MethodT]:
    assert permission in PERMISSIONS, f"{permission!r} is not a permission of model/rights.py"

    def decorate(method: MethodT) -> MethodT:
        is_change = PERMISSIONS[permission].action != "read" and inspect.iscoroutinefunction(method)

        @wraps(method)
        async def checked(self: Any, *args: Any, **kwargs: Any) -> Any:
            person = person_of(self)
            if permission not in person.permissions:
                raise web.HTTPError(403, refusal(permission, is_guest=person.is_guest))
            respond = partial(run, self, *args, **kwargs)
            resource, _, action = permission.partition(":")
            if action != "change" and await is_viewer(self, resource):
                from vgd_server.viewers import answer_viewer  # most servers have no viewers

                return await answer_viewer(self, respond, verbatim=verbatim)
            return await respond()

        async def run(self: Any, *args: Any, **kwargs: Any) -> Any:
            self.election_deadline_s = until_s = time.monotonic() + ELECTION_WAIT_S
            while True:
                try:
                    if authenticated is web.authenticated:  # a WebSocket does so itself
                        enter_named_space(self)
                    call = partial(method, self, *args, **kwargs)
                    if is_change:
                        for around in hooks("around_change"):
                            call = partial(around, self, call)
                    answer = call()
                    return await answer if inspect.isawaitable(answer) else answer
                except ElsewhereError as elsewhere:
                    place = elsewhere.place
                    self.is_forwarded = True  # the other server writes the audit log
                    forwarder: Forwarder = self.settings["vgd_forwarder"]
                    if not elsewhere.is_leader:
                        if is_change and not self.get_query_argument(IN_SPACE, ""):
                            await self.settings["vgd_intake"].send_for(self.request.body)
                        return await forwarder.forward(self, place, identity_headers(self, place))
                    if await forwarder.forward_to_leader(self, place, until_s):
                        return None
                    self.is_forwarded = False  # this server may be the next leader
                    self.is_masked_elsewhere = False

        guarded = authenticated(authorized(PERMISSIONS[permission].action, RESOURCE)(checked))
        guarded.permission, guarded.share = permission, share
        return cast("MethodT", guarded)

    return decorate


def refusal(permission: str, *, is_guest: bool = False) -> str:
    text = PERMISSIONS[permission].text
    whom = "the administrator of this server"
    if is_guest:
        whom = "the user who shared it with you; your role must also allow it"
    return f"You are not allowed to {text}: this requires the {permission} permission. Ask {whom}."
