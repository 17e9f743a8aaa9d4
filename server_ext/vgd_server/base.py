"""The base class of the REST handlers: request parsing, platform access and JSON errors."""

from __future__ import annotations

import contextlib
import json
import os
from http.client import responses
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, runtime_checkable
from urllib.parse import unquote_to_bytes

from jupyter_server.base.handlers import APIHandler
from pydantic import BaseModel, ConfigDict, ValidationError
from tornado import web

from vgd_kernel.model.errors import (
    FlowError,
    FlowInvalidError,
    NodeConfigError,
    VgdError,
)
from vgd_kernel.model.rights import PERMISSIONS
from vgd_kernel.toolkit.security.redaction import REDACTED
from vgd_kernel.toolkit.units.times import parse_duration
from vgd_kernel.toolkit.values.well_formed import well_formed
from vgd_server.forwarding import ROOT_HEADER
from vgd_server.hooks import hooks
from vgd_server.people import has_token, person_of

if TYPE_CHECKING:
    from vgd_kernel.app import Platform

MAX_WAIT_S = 30.0
"""Longest long poll; proxies commonly cut a silent request after 60 s."""


class Body(BaseModel):
    """Base of request bodies: unknown keys are refused."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


@runtime_checkable
class NamesFields(Protocol):
    """An error that lists the invalid fields of a request."""

    def field_problems(self) -> list[dict[str, str]]:
        """Return one object per wrong field: ``field`` and ``text``."""


class BodyError(FlowError):
    """A request body is invalid for its route.

    Attributes:
        problems: One object per wrong field: ``field`` and ``text``.
    """

    def __init__(self, text: str, problems: list[dict[str, str]]) -> None:
        super().__init__(text)
        self.problems = problems

    def field_problems(self) -> list[dict[str, str]]:
        return self.problems


# the class name is the response's `reason`, which is public
_PathError = type("UnknownDeploymentError", (FlowError,), {"http_status": 404})

BodyT = TypeVar("BodyT", bound=Body)


class VGDHandler(APIHandler):  # type: ignore[misc]  # jupyter_server has no types here
    """The base class of the REST handlers. Every method has an authorization decorator."""

    auth_resource = "vgd"
    is_forwarded = False
    election_deadline_s = 0.0

    async def platform(self) -> Platform:
        await self.settings["vgd_moves"].settled()
        manager = self.settings["vgd_platform"]
        if self._changing_permission:
            await manager.await_leader(self.election_deadline_s)
        platform: Platform = await manager.get()
        person = person_of(self)
        # A space calls itself under its account name, which may match a user without permissions.
        is_person = person.space or not has_token(self.identity_provider, self)
        if is_person and not person.is_partial:
            platform.standing.note(person.username, person.permissions)
        return platform

    @property
    def _changing_permission(self) -> str:
        """The permission that the request needs, unless it only reads."""
        method = getattr(self, str(self.request.method).lower(), None)
        permission = getattr(method, "permission", "")
        return permission if permission and PERMISSIONS[permission].action != "read" else ""

    def own_path(self, path: str, root: Path) -> str:
        """Rebase a path onto ``root`` if a follower server forwarded it from its own root."""
        follower_root = self.request.headers.get(ROOT_HEADER)
        if follower_root and has_token(self.identity_provider, self):
            with contextlib.suppress(ValueError):  # it is relative, or outside that folder
                return str(
                    root / Path(path).relative_to(os.fsdecode(unquote_to_bytes(follower_root)))
                )
        return path

    @property
    def user(self) -> str:
        return person_of(self).username

    def body(self, model: type[BodyT]) -> BodyT:
        """Return the request's body.

        Raises:
            FlowError: It is not JSON, a field is wrong, or it would store a viewer's masked copy.
        """
        try:
            body = model.model_validate(well_formed(json.loads(self.request.body or b"{}")))
        except (json.JSONDecodeError, UnicodeDecodeError, RecursionError) as error:
            raise BodyError(
                f"The request body is not valid JSON: {error}. Send a JSON object.", []
            ) from None
        except ValidationError as error:
            problems = [
                {"field": ".".join(str(part) for part in item["loc"]), "text": item["msg"]}
                for item in error.errors(include_url=False)
            ]
            text = "; ".join(f'field "{p["field"]}": {p["text"]}' for p in problems)
            raise BodyError(f"Invalid request: {text}.", problems) from None
        is_change = getattr(self, str(self.request.method).lower()).permission.endswith(":change")
        if is_change and REDACTED in str(body.model_dump(include={"parameters", "notify"})):
            raise BodyError(f"A parameter or URL contains {REDACTED}. Enter its value.", [])
        return body

    def query_number(
        self, name: str, default: float, *, most: float | None = None, unit: str = ""
    ) -> float:
        """Return a numeric query parameter, clamped between 0 and ``most``.

        With a ``unit`` it is a duration in that unit, and may also be written like ``1h30m``.

        Raises:
            BodyError: It is not a number.
        """
        text = self.get_query_argument(name, "")
        try:
            number = (
                max(0.0, parse_duration(text, unit) if unit else float(text)) if text else default
            )
        except ValueError:
            raise BodyError(
                f"Invalid query parameter {name}={text!r}. It must be a number.",
                [{"field": name, "text": "not a number"}],
            ) from None
        return number if most is None else min(number, most)

    def path_number(self, name: str, text: str) -> int:
        """Return an integer path parameter.

        Raises:
            FlowError: It is not an integer (404).
        """
        if not text.isdecimal():
            raise _PathError(f"Invalid {name} {text!r} in the path. It must be an integer.")
        return int(text)

    def answer(self, data: Any, status: int = 200) -> None:
        self.set_status(status)
        self.finish(json.dumps(data))

    def send_error(self, status_code: int = 500, **kwargs: Any) -> None:
        """Use the HTTP status that a `VgdError` declares."""
        error = (kwargs.get("exc_info") or (None, None))[1]
        if isinstance(error, VgdError):
            status_code = error.http_status
        super().send_error(status_code, **kwargs)

    def write_error(self, status_code: int, **kwargs: Any) -> None:
        """Write an error as ``{"message", "reason", "problems"?}``."""
        error = (kwargs.get("exc_info") or (None, None))[1]
        reply = describe_error(status_code, error)
        self.log.debug("%s %s: %s", self.request.method, self.request.path, reply["message"])
        self.finish(json.dumps(reply))

    def on_finish(self) -> None:
        """Notify features of a request that changed something, or tried to."""
        super().on_finish()
        if (permission := self._changing_permission) and not self.is_forwarded:
            for after_change in hooks("after_change"):
                after_change(self, permission)

    def log_exception(self, kind: Any, error: Any, trace: Any) -> None:
        """Log stack traces only for bugs, because a `VgdError` is an ordinary response."""
        if not isinstance(error, VgdError):
            super().log_exception(kind, error, trace)


def wants_marked_numbers(handler: Any) -> bool:
    """Return whether a request asks for NaN and infinities as marked objects instead of null.

    Raises:
        BodyError: The query parameter ``numbers`` has an unknown value.
    """
    numbers = str(handler.get_query_argument("numbers", "null"))
    if numbers not in ("null", "marked"):
        raise BodyError(
            f"numbers={numbers!r} is not a number format. Use numbers=null or numbers=marked.",
            [{"field": "numbers", "text": "neither null nor marked"}],
        )
    return numbers == "marked"


def describe_error(status_code: int, error: BaseException | None) -> dict[str, Any]:
    standard = responses.get(status_code, "Error")
    if isinstance(error, VgdError):
        reply: dict[str, Any] = {"message": str(error), "reason": type(error).__name__}
        if isinstance(error, (FlowInvalidError, NodeConfigError)):
            reply["problems"] = [problem.to_json() for problem in error.problems]
        elif isinstance(error, NamesFields):
            reply["problems"] = error.field_problems()
        return reply
    if isinstance(error, web.HTTPError):
        return {"message": error.log_message or standard, "reason": standard.replace(" ", "")}
    return {
        "message": "Internal server error. See the server log for the cause, and please report it.",
        "reason": standard.replace(" ", ""),
    }
