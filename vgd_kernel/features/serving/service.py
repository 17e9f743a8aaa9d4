"""The service `Predictions`: models for the ``predict`` nodes of this process."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Mapping
from functools import partial
from typing import Any

import msgspec

from vgd_kernel.features.serving.batching import Capacity
from vgd_kernel.features.serving.model import Predicting, Where
from vgd_kernel.features.serving.predictor import Catalogue, Predictor
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.replicas import Replica, SandboxReplica, ThreadReplica
from vgd_kernel.features.serving.shipping import Shipment, receive
from vgd_kernel.features.serving.versions import Traffic, Version
from vgd_kernel.model.confinement import Sandboxes, policy_of
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError


class RegisteredModels:
    """Implements `vgd_kernel.features.serving.model.Predictions`."""

    def __init__(self, registry: Registry) -> None:
        """Take the registry of this machine."""
        self._registry = registry
        self._receiving = threading.Lock()

    def names(self) -> list[str]:
        """See `Predictions`."""
        return self._registry.names()

    def open(
        self, ctx: Context, model: str, where: Where, shipped: Mapping[str, Any]
    ) -> Predicting:
        """See `Predictions`."""
        policy = policy_of(ctx)

        async def start(version: Version) -> Replica:
            if where == "sandbox" or (policy.confined and version.recipe.is_code):
                sandboxes = ctx.service(Sandboxes)  # type: ignore[type-abstract]  # a protocol
                return await SandboxReplica.start(sandboxes, policy, self._registry, version)
            return await ThreadReplica.start(self._registry, version)

        catalogue = _Deployed(self._registry, shipped) if shipped else self._registry
        predictor = Predictor(model, catalogue, start, Capacity(), partial(ctx.log, level="warn"))
        ctx.on_close(predictor.close)
        return predictor

    def connect(self, ctx: Context, model: str, url: str, token: str) -> Predicting:
        """See `Predictions`."""
        from vgd_kernel.features.serving.remote import RemoteModel

        remote = RemoteModel(model, url, token, ctx.id)
        ctx.on_close(remote.close)
        return remote

    async def receive(self, request: Mapping[str, Any]) -> int:
        """See `Predictions`."""

        def in_turn() -> int:
            with self._receiving:
                return receive(self._registry, request)

        return await asyncio.to_thread(in_turn)


class _Deployed:
    """The versions that a server has sent; or its registry, where this worker has the same."""

    def __init__(self, registry: Registry, shipped: Mapping[str, Any]) -> None:
        self._registry = registry
        try:
            self._shipment = msgspec.convert(shipped, Shipment)
        except msgspec.ValidationError as error:
            raise FlowError(f"the field shipped is not a server's: {error}. Remove it.") from None
        self._source: Catalogue | None = None

    def traffic(self, name: str) -> Traffic:
        return self._catalogue().traffic(name)

    def version(self, name: str, number: int) -> Version:
        return self._catalogue().version(name, number)

    def _catalogue(self) -> Catalogue:
        if self._source is None:
            is_shared = self._registry.identity() == self._shipment.registry
            self._source = self._registry if is_shared else self._shipment
        return self._source


__all__ = ("RegisteredModels",)
