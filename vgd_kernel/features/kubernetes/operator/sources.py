"""Reads the flow file and the secret values that a ``VisualGridDevflow`` refers to.

`Objects` caches the Kubernetes objects of one flow, and applies, patches and deletes them.
"""

import base64
import math
import time
from collections.abc import Awaitable, Mapping
from typing import Any

from vgd_kernel.features.kubernetes.api import Json, KubernetesApi
from vgd_kernel.features.kubernetes.operator.fetcher import Fetcher
from vgd_kernel.features.kubernetes.operator.manifests import PART_OF
from vgd_kernel.features.kubernetes.operator.spec import FlowFrom, KeyRef, ResourceError
from vgd_kernel.system.encodings import marked_encoding
from vgd_kernel.system.retry import backoff_s

RETRY_S = 10.0
"""The first retry delay after a failed fetch; it doubles up to the fetch interval."""


Key = tuple[str, str]


class Objects:
    """Caches the objects that one flow has read until a watch event; for use by a single task.

    An event only triggers a new read, so a missed event merely delays a decision until `forget`.
    """

    def __init__(self, api: KubernetesApi) -> None:
        self._api = api
        self._objects: dict[Key, Json | None] = {}
        self._in_flight: Key | None = None
        self._applied: dict[Key, tuple[Json, Any]] = {}

    def notice(self, kind: str, metadata: Mapping[str, Any]) -> bool:
        """Handle a watch event, and return whether it invalidated a cached object."""
        key = kind, metadata["name"]
        if key == self._in_flight:  # the answer may be older than this event
            self._in_flight = None
            return True
        if key not in self._objects:
            return False
        known = (self._objects[key] or {}).get("metadata", {})
        if known.get("resourceVersion") == metadata["resourceVersion"]:
            return False
        del self._objects[key]
        return True

    def forget(self) -> None:
        self._objects.clear()

    async def get(self, kind: str, name: str) -> Json | None:
        if (kind, name) in self._objects:
            return self._objects[kind, name]
        return await self._remember((kind, name), self._api.get(kind, name))

    async def apply(self, manifest: Json) -> None:
        """Apply a manifest, unless it was already applied and the object is unchanged."""
        key = manifest["kind"], manifest["metadata"]["name"]
        if self._applied.get(key) != (manifest, _version(await self.get(*key))):
            applied = await self._remember(key, self._api.apply(manifest))
            self._applied[key] = manifest, _version(applied)

    async def patch(self, kind: str, name: str, changes: Json, part: str = "") -> None:
        """Merge changes into an object or its status."""
        await self._remember((kind, name), self._api.patch(kind, name, changes, part))

    async def delete(self, kind: str, name: str) -> None:
        await self._remember((kind, name), self._api.delete(kind, name))

    async def _remember(self, key: Key, request: Awaitable[Json | None]) -> Json | None:
        self._objects.pop(key, None)
        self._in_flight = key
        answer = await request
        if self._in_flight == key:
            self._objects[key], self._in_flight = answer, None
        return answer


def _version(stored: Json | None) -> Any:
    """Return a version marker that ignores status changes where possible."""
    metadata = {} if stored is None else stored["metadata"]
    return metadata.get("uid"), metadata.get("generation") or metadata.get("resourceVersion")


class Sources:
    """Reads one flow's sources. Every method raises `ResourceError` if one is missing."""

    def __init__(self, objects: Objects, fetcher: Fetcher) -> None:
        self._objects = objects
        self._fetcher = fetcher
        self._last_request: tuple[FlowFrom, str] | None = None
        self._fetched: bytes | ResourceError = b""
        self._due_s = -math.inf
        self._failures = 0

    async def flow_file(self, source: FlowFrom) -> str:
        """Return the text of a flow file; one from the network is fetched once an interval."""
        if source.config_map_key_ref is not None:
            return _decoded(await self._value("ConfigMap", source.config_map_key_ref))
        header = ""
        if source.authorization is not None:
            header = (await self.secret(source.authorization)).decode(errors="replace").strip()
            if not (header.isascii() and header.isprintable()):
                raise ResourceError(
                    "InvalidSpec",
                    "The secret in spec.flowFrom.authorization must be one line of ASCII with a "
                    "header value, such as: Bearer TOKEN",
                )
        if self._last_request != (source, header) or self._due_s <= time.monotonic():
            await self._fetch(source, header)
        if isinstance(self._fetched, ResourceError):
            raise self._fetched.with_traceback(None)
        return _decoded(self._fetched)

    async def secret(self, reference: KeyRef) -> bytes:
        return await self._value("Secret", reference)

    async def _fetch(self, source: FlowFrom, header: str) -> None:
        pause_s: float = source.interval_seconds
        try:
            if source.git is None:
                self._fetched = await self._fetcher.from_url(source.url, header)
            else:
                self._fetched = await self._fetcher.from_git(source.git, header)
            self._failures = 0
        except ResourceError as error:
            self._fetched, pause_s = error, backoff_s(self._failures, RETRY_S, pause_s)
            self._failures += 1
        self._last_request, self._due_s = (source, header), time.monotonic() + pause_s

    async def _value(self, kind: str, reference: KeyRef) -> bytes:
        name, key = reference.name, reference.key
        holder = await self._objects.get(kind, name)
        if holder is None:
            create = "configmap" if kind == "ConfigMap" else "secret generic"
            raise ResourceError(
                f"{kind}NotFound",
                f'The {kind} "{name}" with the key "{key}" was not found in this namespace. '
                f"Create it: kubectl create {create} {name} --from-file={key}=FILE",
            )
        if kind == "Secret" and PART_OF.items() <= holder["metadata"].get("labels", {}).items():
            raise ResourceError(
                "SecretRefused",
                f'The Secret "{name}" belongs to the platform. Use your own.',
            )
        texts = holder.get("data", {}) if kind == "ConfigMap" else {}
        encoded = holder.get("binaryData" if kind == "ConfigMap" else "data", {})
        if key in texts:
            return str(texts[key]).encode()
        if key in encoded:
            return base64.b64decode(encoded[key])
        keys = ", ".join([*texts, *encoded][:12]) or "none"
        raise ResourceError(
            f"{kind}KeyNotFound",
            f'The {kind} "{name}" has no key "{key}". Available keys: {keys}.',
        )


def _decoded(data: bytes) -> str:
    try:
        return data.decode(marked_encoding(data) or "utf-8")  # PowerShell writes UTF-16
    except UnicodeDecodeError as error:
        raise ResourceError(
            "InvalidFlow",
            f"Byte {error.start} of the flow file is not valid UTF-8. Save it as UTF-8.",
        ) from None
