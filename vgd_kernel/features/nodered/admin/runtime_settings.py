"""``/settings``: the runtime's public settings, and each user's editor preferences."""

from __future__ import annotations

from typing import Any

from vgd_kernel.features.nodered.admin.api import NODE_RED_VERSION, AdminApi
from vgd_kernel.features.nodered.admin.library import LIBRARY
from vgd_kernel.features.nodered.admin.request import AdminRequest, json_answer
from vgd_kernel.services.network.responses import Answer

LOCAL_LIBRARY = {
    "id": LIBRARY,
    "label": "editor:library.types.local",
    "user": False,
    "icon": "font-awesome/fa-hdd-o",
}


async def read(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the runtime's public settings."""
    shown: dict[str, Any] = {"httpNodeRoot": api.node_root, "version": NODE_RED_VERSION}
    if request.user is not None:
        shown["user"] = request.user.as_json()
    return json_answer(
        {
            **shown,
            "context": api.context_stores(),
            "libraries": [LOCAL_LIBRARY],
            "flowFilePretty": True,
            "externalModules": {
                "palette": {"allowInstall": api.palette().may_install, "allowUpload": False}
            },
            "flowEncryptionType": api.runtime.vault.kind,
            "diagnostics": {"enabled": True, "ui": False},
            "telemetryEnabled": False,
            "runtimeState": {"enabled": True, "ui": False},
            "editorTheme": {
                "palette": {"editable": api.palette().may_install},
                "languages": ["en-US"],
            },
            "vgd": {"version": api.version},
        }
    )
