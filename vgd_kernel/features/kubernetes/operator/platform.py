"""The operator's client for the platform server's REST API."""

import asyncio
import math
import time
from collections.abc import Mapping
from typing import Any

import httpx

from vgd_kernel.features.deployments.consents import IMPLIED
from vgd_kernel.features.kubernetes.api import Json
from vgd_kernel.features.kubernetes.operator.spec import ResourceError
from vgd_kernel.model.errors import ServerError

FRESH_S = 0.5
"""How long the worker list is cached for all flows."""

_REASONS = {"unknown-type": "UnknownNodeType", "missing-target": "InvalidConnection"}


class Platform:
    """A REST client. Every method raises `ServerError` if the request fails."""

    def __init__(self, http: httpx.AsyncClient) -> None:
        """``http`` must have the token, and the server's ``/vgd/api/`` as its base URL."""
        self._http = http
        self._listing = asyncio.Lock()
        self._workers: list[Json] = []
        self._listed_s = -math.inf

    async def get(self, path: str) -> Json:
        return _checked(await self._send("GET", path))

    async def post(self, path: str, body: Mapping[str, Any]) -> Json:
        """Request a change, ignoring the error for a worker that no longer exists."""
        answer = await self._send("POST", path, body)
        self._listed_s = -math.inf
        return {} if _reason(answer) == "UnknownWorkerError" else _checked(answer)

    async def workers(self) -> list[Json]:
        async with self._listing:
            if time.monotonic() - self._listed_s > FRESH_S:
                self._workers = (await self.get("workers"))["workers"]
                self._listed_s = time.monotonic()
            return self._workers

    async def deployment(self, name: str) -> Json | None:
        answer = await self._send("GET", f"deployments/{name}")
        return None if _reason(answer) == "UnknownDeploymentError" else _checked(answer)

    async def deploy(self, name: str, request: Mapping[str, Any]) -> Json:
        """Deploy a revision and return the deployment.

        Raises:
            ResourceError: The server has found errors in the flow, or a harm that needs consent.
        """
        confirm = [*IMPLIED, *request.get("confirm", ())]
        answer = await self._send("PUT", f"deployments/{name}", {**request, "confirm": confirm})
        if answer.status_code == httpx.codes.BAD_REQUEST:
            raise _refusal(answer.json())
        if harms := [each for each in _error_of(answer).get("problems", ()) if "consent" in each]:
            texts = " ".join(each["text"] for each in harms)
            consents = ", ".join(dict.fromkeys(each["consent"] for each in harms))
            advice = f"Change the flow, or add {consents} to spec.confirm."
            raise ResourceError("NeedsConsent", f"{texts} {advice}")
        return _checked(answer)

    async def remove(self, name: str) -> None:
        _checked(await self._send("DELETE", f"deployments/{name}"))

    async def _send(
        self, method: str, path: str, body: Mapping[str, Any] | None = None
    ) -> httpx.Response:
        try:
            return await self._http.request(method, path, json=body)
        except httpx.TransportError as error:
            raise ServerError(
                f"The server at {self._http.base_url} is not responding "
                f"({str(error) or type(error).__name__}). Check that its pod is ready. Running "
                "flows follow placement.whenAlone."
            ) from None


def _error_of(answer: httpx.Response) -> Json:
    try:
        return dict(answer.json()) if answer.is_error else {}
    except ValueError, TypeError:
        return {}


def _reason(answer: httpx.Response) -> str:
    return str(_error_of(answer).get("reason", ""))


def _checked(answer: httpx.Response) -> Json:
    if answer.is_success:
        return dict(answer.json()) if answer.content else {}
    cause = _error_of(answer).get("message") or answer.reason_phrase
    request = answer.request
    raise ServerError(f"The server rejected {request.method} {request.url.path}: {cause}")


def _refusal(error: Json) -> ResourceError:
    problems = [each for each in error.get("problems", ()) if each.get("severity") == "error"]
    if not problems:
        return ResourceError("InvalidFlow", error["message"])
    others = len(problems) - 1
    more = f" And {others} more; `vgd check FILE` lists them all." if others else ""
    first = min(problems, key=lambda problem: problem["code"] not in _REASONS)
    if first["code"] == "missing-library":
        more += " The server checks each flow, so both image.server and spec.image need them."
    return ResourceError(_REASONS.get(first["code"], "InvalidFlow"), first["text"] + more)
