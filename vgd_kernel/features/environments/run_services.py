"""Provides the package cache and the builder of Python environments to runs and workers."""

from typing import Any

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.python.environment import UNDECLARED, Installation, PythonEnvironments


def services(settings: Settings) -> dict[type, Any]:
    cache = Cache.of(settings)

    def local() -> PythonEnvironments:
        from vgd_kernel.features.environments.local import LocalEnvironments

        return LocalEnvironments(cache)

    return {Cache: cache, PythonEnvironments: LazyProxy(local), Installation: UNDECLARED}
