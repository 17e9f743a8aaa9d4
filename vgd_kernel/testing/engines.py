"""The default services for tests: JavaScript, Node.js and variable snapshots."""

from typing import Any

from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.services.javascript import MiniRacerFactory
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.toolkit.js.sidecar import Sidecars
from vgd_kernel.toolkit.runtime.notebook_variables import Variables


def engines() -> dict[type, Any]:
    """Return the services; nothing starts before a node needs it."""
    return {
        JavaScriptFactory: MiniRacerFactory(),
        Sidecars: LazyProxy(_sidecars),
        Variables: LazyProxy(_snapshots),
    }


def _snapshots() -> Variables:
    from vgd_kernel.services.variables import Snapshots

    return Snapshots()


def _sidecars() -> Sidecars:
    from vgd_kernel.services.nodejs.functions.factory import FunctionSidecarFactory
    from vgd_kernel.settings import whole_environment

    return FunctionSidecarFactory(whole_environment().get("VGD_NODE", ""))
