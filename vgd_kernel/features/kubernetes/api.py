"""An asynchronous Kubernetes API client for one namespace, with retries and backoff."""

import asyncio
import json
import ssl
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Self

import httpx

from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.system.retry import backoff_s, parse_retry_after
from vgd_kernel.toolkit.net.tls import relax_x509_checks

Json = dict[str, Any]

FLOW = "VisualGridDevflow"

KINDS = {
    FLOW: ("visualgriddev.io/v1", "visualgriddevflows"),
    "StatefulSet": ("apps/v1", "statefulsets"),
    "ConfigMap": ("v1", "configmaps"),
    "Event": ("v1", "events"),
    "PersistentVolumeClaim": ("v1", "persistentvolumeclaims"),
    "Pod": ("v1", "pods"),
    "PodDisruptionBudget": ("policy/v1", "poddisruptionbudgets"),
    "Secret": ("v1", "secrets"),
    "Service": ("v1", "services"),
}
"""API version and plural of each kind."""

RETRIES = 5

MAX_PAUSE_S = 60.0
TIMEOUT_S = 30.0

MAX_CONCURRENT = 8
"""Requests in flight; a hundred flows that wake together do not crowd out other clients."""

_TRANSIENT = frozenset({401, 429, 502, 503, 504})


class KubernetesError(PeerError):
    """The API server refused a request, or did not answer.

    Attributes:
        status: HTTP status; 0 without an answer.
    """

    def __init__(self, text: str, status: int = 0) -> None:
        super().__init__(text)
        self.status = status


@dataclass(frozen=True, slots=True)
class Access:
    """The API server's address and credentials."""

    url: str
    namespace: str
    headers: Mapping[str, str]
    tls: ssl.SSLContext


def connection_info() -> Any:
    """Return kopf's ``ConnectionInfo`` of the kubeconfig, else of the pod's service account.

    Raises:
        PlatformError: There is neither, or kopf is not installed.
    """
    try:
        import kopf
    except ModuleNotFoundError:
        raise PlatformError(
            'Kubernetes support requires kopf. Run: pip install "visualgriddev[kubernetes]"'
        ) from None
    settings = kopf.OperatorSettings()
    try:
        info = kopf.login_with_kubeconfig(settings=settings)
    except (OSError, KeyError, kopf.LoginError) as error:
        raise PlatformError(
            f"Cannot use the kubeconfig: {error}. Set KUBECONFIG to one with a current context."
        ) from None
    info = info or kopf.login_with_service_account(settings=settings)
    if info is None:
        raise PlatformError(
            "No Kubernetes service account or kubeconfig was found. Install the Helm chart, or "
            "set KUBECONFIG."
        )
    return info


def log_in() -> Access:
    """Return the access that `connection_info` finds."""
    info = connection_info()
    namespace = info.default_namespace or "default"
    tls = relax_x509_checks(info.as_ssl_context())
    return Access(info.server, namespace, info.as_http_headers(), tls)


class KubernetesApi:
    """A client; use it with ``async with``. Every method raises `KubernetesError`."""

    def __init__(self, namespace: str = "", access: Callable[[], Access] = log_in) -> None:
        """Log in; ``access`` is called again when a token has expired."""
        self.access = access
        first = access()
        self.namespace = namespace or first.namespace
        self._headers = first.headers
        self._turns = asyncio.Semaphore(MAX_CONCURRENT)
        self._http = httpx.AsyncClient(
            base_url=first.url, verify=first.tls, timeout=TIMEOUT_S, trust_env=False
        )

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._http.aclose()

    async def get(self, kind: str, name: str) -> Json | None:
        return await self._unless_absent("GET", self.path(kind, name))

    async def delete(self, kind: str, name: str, **options: str | int) -> None:
        """Delete an object, if it is there; ``options`` are fields of ``DeleteOptions``."""
        await self._unless_absent("DELETE", self.path(kind, name), options or None)

    async def items(self, kind: str, selector: str) -> list[Json]:
        query = httpx.QueryParams(labelSelector=selector)
        return list((await self._request("GET", f"{self.path(kind)}?{query}"))["items"])

    async def names(self, kind: str) -> list[str]:
        listing = await self._request("GET", self.path(kind))
        return [item["metadata"]["name"] for item in listing["items"]]

    async def create(self, manifest: Json) -> Json:
        return await self._request("POST", self.path(manifest["kind"]), manifest)

    async def apply(self, manifest: Json) -> Json:
        """Create or change an object by server-side apply, and return it."""
        path = self.path(manifest["kind"], manifest["metadata"]["name"])
        query = "?fieldManager=visualgriddev&force=true"
        return await self._request("PATCH", path + query, manifest, "apply-patch+yaml")

    async def patch(self, kind: str, name: str, changes: Json, part: str = "") -> Json:
        """Merge changes into an object, or into a subresource of it, and return the object."""
        return await self._request(
            "PATCH", self.path(kind, name, part), changes, "merge-patch+json"
        )

    def path(self, kind: str, *parts: str) -> str:
        """Return the path of a kind, an object or a subresource, without a leading slash."""
        version, plural = KINDS[kind]
        root = "apis" if "/" in version else "api"
        return "/".join((root, version, "namespaces", self.namespace, plural, *filter(None, parts)))

    async def _unless_absent(self, method: str, path: str, body: Json | None = None) -> Json | None:
        try:
            return await self._request(method, path, body)
        except KubernetesError as error:
            if error.status != httpx.codes.NOT_FOUND:
                raise
            return None

    async def _request(
        self, method: str, path: str, body: Json | None = None, form: str = "json"
    ) -> Json:
        # not ASCII: the YAML parser behind apply refuses the surrogate pairs of JSON
        content = None if body is None else json.dumps(body, ensure_ascii=False).encode()
        pauses_s = (backoff_s(retry, 0.25, 4) for retry in range(RETRIES))
        async with self._turns:  # held while we wait: the others would be throttled, too
            while True:
                headers = {**self._headers, "Content-Type": f"application/{form}"}
                try:
                    answer = await self._http.request(
                        method, path, content=content, headers=headers
                    )
                except httpx.TransportError as error:
                    status, cause, retry_after_s = 0, str(error) or type(error).__name__, 0.0
                else:
                    if answer.is_success:
                        return dict(answer.json())
                    status, cause, retry_after_s = (
                        answer.status_code,
                        _cause(answer),
                        _retry_after_s(answer),
                    )
                pause_s = next(pauses_s, None)
                if pause_s is None or (status and status not in _TRANSIENT):
                    what = f"{method} {path.partition('?')[0]}"
                    raise KubernetesError(f"the API server failed {what}: {cause}", status)
                await asyncio.sleep(max(pause_s, retry_after_s))
                if status == httpx.codes.UNAUTHORIZED:  # the kubelet replaces tokens every hour
                    self._headers = (await asyncio.to_thread(self.access)).headers


def _cause(answer: httpx.Response) -> str:
    try:
        return str(answer.json()["message"])
    except ValueError, KeyError, TypeError:
        return f"{answer.status_code} {answer.reason_phrase}"


def _retry_after_s(answer: httpx.Response) -> float:
    delay_s = parse_retry_after(answer.headers.get("Retry-After", ""), time.time())
    return min(delay_s or 0.0, MAX_PAUSE_S)


def manifest(kind: str, name: str, labels: Mapping[str, str], **fields: Any) -> Json:
    metadata = {"name": name, "labels": dict(labels)}
    return {"apiVersion": KINDS[kind][0], "kind": kind, "metadata": metadata, **fields}
