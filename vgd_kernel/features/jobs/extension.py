"""Jupyter server hooks: follow the saves and moves of files, and adapt jupyter-scheduler."""

import contextlib
import inspect
from collections.abc import AsyncIterator
from functools import wraps
from typing import Any

from jupyter_server import CallContext
from tornado import web
from vgd_server.access import has_permission
from vgd_server.forwarding import ElsewhereError
from vgd_server.hooks import ExtensionHooks
from vgd_server.people import person_of

from vgd_kernel.features.jobs.errors import ApprovalConflictError
from vgd_kernel.features.jobs.receipts import follow_move
from vgd_kernel.features.jobs.scheduler_adapter import take_over
from vgd_kernel.model.errors import PlatformError


@contextlib.asynccontextmanager
async def saving(handler: Any, path: str) -> AsyncIterator[None]:
    """Wrap the saving of a file by the user of a request.

    Where another process runs the jobs, the save approves nothing.
    """
    async with contextlib.AsyncExitStack() as stack:
        with contextlib.suppress(ElsewhereError, PlatformError):
            person = person_of(handler)
            if person.space or handler.settings["vgd_settings"]().rights.has_editors:
                from vgd_kernel.features.jobs.service import Schedule  # loads the platform

                platform = await handler.settings["vgd_platform"].get()
                may_schedule = await has_permission(handler, "jobs:change")
                approvals = platform[Schedule].approvals
                await stack.enter_async_context(
                    approvals.saving(path, person.username, may_schedule=may_schedule)
                )
        yield


def observe_saves(manager: Any) -> None:
    """Have an asynchronous contents manager report the saves that requests make."""
    save = manager.save

    @wraps(save)
    async def observed(model: dict[str, Any], path: str = "") -> Any:
        handler = CallContext.get(CallContext.JUPYTER_HANDLER)
        if handler is None or not handler.current_user:
            return await save(model, path)
        try:
            async with saving(handler, path):
                return await save(model, path)
        except ApprovalConflictError as error:
            raise web.HTTPError(error.http_status, "%s", str(error)) from None

    if inspect.iscoroutinefunction(save):
        manager.save = observed


HOOKS = ExtensionHooks(
    link=take_over,
    load=lambda app: observe_saves(app.serverapp.contents_manager),
    after_move=follow_move,
)
