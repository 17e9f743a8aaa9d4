"""A cache of the Kubernetes objects that one flow has read, invalidated by watch events.

An event only triggers a new read, so a missed event merely delays a decision until `forget`.
"""

from __future__ import annotations

from collections.abc import Awaitable, Mapping
from typing import Any

from vgd_kernel.features.kubernetes.api import Json, KubernetesApi

Key = tuple[str, str]


class Objects:
    """A caching API client for use by a single task."""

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
