"""Provides the `Predictions` service to a run."""

from functools import partial

from vgd_kernel.features.serving.model import Predictions
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import (
    Settings,
    models_folder,
)


def services(settings: Settings) -> dict[type, object]:
    return {Predictions: LazyProxy(partial(_predictions, settings))}


def _predictions(settings: Settings) -> Predictions:
    """Return the trained models of this machine."""
    from vgd_kernel.features.serving.registry import Registry
    from vgd_kernel.features.serving.service import RegisteredModels

    return RegisteredModels(Registry(models_folder(settings)))
