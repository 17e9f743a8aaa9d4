"""Registers the worker operation that receives model files from the server (`shipping`)."""

from typing import Any

from vgd_kernel.features.serving.model import Predictions


def attach(endpoint: Any, host: Any, options: Any) -> None:
    endpoint.operations["model"] = lambda request: host.service(Predictions).receive(request)
