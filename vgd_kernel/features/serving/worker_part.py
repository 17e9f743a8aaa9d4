"""Registers the worker operation that receives model files from the server (`shipping`)."""

from typing import Any


def attach(endpoint: Any, host: Any, options: Any) -> None:
    async def receive(request: dict[str, Any]) -> Any:
        from vgd_kernel.features.serving.model import Predictions

        return await host.service(Predictions).receive(request)

    endpoint.operations["model"] = receive
