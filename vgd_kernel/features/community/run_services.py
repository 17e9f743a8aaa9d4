"""Tells a run whether Node-RED's runtime is available for function nodes, and if not, why."""

from functools import partial

from vgd_kernel.model.catalog.community import NodeRedRuntime
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.settings import Settings


def services(settings: Settings) -> dict[type, object]:
    return {NodeRedRuntime: NodeRedRuntime(partial(_obstacle, settings))}


def _obstacle(settings: Settings) -> str:
    from vgd_kernel.features.community.installed import installation  # few flows need it

    if settings.flows.limits().restricts_code:
        return "Node-RED's runtime is not used while code_files or code_network is off."
    if installation(settings).is_ready():
        return ""
    advice = "To run it in Node-RED's runtime, run `vgd palette runtime`."
    try:
        installation(settings).nodejs()
    except PlatformError:
        extra = 'pip install "visualgriddev[nodejs]"'
        return f"{advice} That needs Node.js 26 or later, such as from {extra}."
    return advice
