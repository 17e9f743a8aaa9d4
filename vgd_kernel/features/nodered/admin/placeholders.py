"""``/icons``, ``/locales`` and ``/plugins``: placeholders for Node-RED's editor resources.

The canvas draws its own icons, so every icon name returns the same image, as Node-RED does for
unknown icons. There are no translations or editor plug-ins. Source: Node-RED,
``editor-api/lib/editor/ui.js`` and ``editor-api/lib/editor/locales.js``.
"""

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, html_answer, json_answer, tagged
from vgd_kernel.services.network.responses import Answer

ARROW = (
    '<svg xmlns="http://www.w3.org/2000/svg" width="40" height="60" viewBox="0 0 40 60">'
    '<path d="M6 30h22M20 20l10 10-10 10" fill="none" stroke="#fff" stroke-width="4"/></svg>'
)
"""The placeholder icon, in the size and color of Node-RED's icons."""


async def get_all(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the names of the icons by module."""
    icons: dict[str, set[str]] = {}
    for node_set in api.node_sets():
        for type_name in node_set.types:
            cls = api.runtime.registry.get(type_name)
            if cls is not None:
                icons.setdefault(node_set.module, set()).add(f"{cls.spec.icon}.svg")
    return json_answer({module: sorted(names) for module, names in icons.items()})


async def get_one(api: AdminApi, request: AdminRequest) -> Answer:
    """Return an icon."""
    return tagged(200, "image/svg+xml", ARROW.encode())


async def get_locale(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the translations of a namespace, which are none."""
    return json_answer({})


async def get_plugins(api: AdminApi, request: AdminRequest) -> Answer:
    """Return an empty list of editor plug-ins, as JSON or HTML."""
    wants_json = request.headers.get("accept") == "application/json"
    return json_answer([]) if wants_json else html_answer("")


async def get_plugin_messages(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the translation catalog, which is empty."""
    return json_answer({})
