"""``/settings``: the runtime's public settings, and each user's editor preferences."""

import asyncio
from typing import Any

from vgd_kernel.features.community.installation import NODE_RED_VERSION
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.library import LIBRARY
from vgd_kernel.features.nodered.admin.request import AdminRequest, empty_answer, json_answer
from vgd_kernel.services.network.responses import Answer

LOCAL_LIBRARY = {
    "id": LIBRARY,
    "label": "editor:library.types.local",
    "user": False,
    "icon": "font-awesome/fa-hdd-o",
}


async def read(api: AdminApi, request: AdminRequest) -> Answer:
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


_ANONYMOUS = "_"


async def get_user_settings(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the user's editor preferences from ``.config.users.json``."""
    users = await asyncio.to_thread(_all_users, api)
    return json_answer(users.get(_name(request)) or {})


async def update_user_settings(api: AdminApi, request: AdminRequest) -> Answer:
    """Merge the body into the user's preferences; null deletes a value."""
    changes, name = request.fields(), _name(request)

    def merge() -> None:
        users = _all_users(api)
        users[name] = _merged(users.get(name) or {}, changes)
        api.files.write(api.files.users, users)

    async with api.writing:
        await asyncio.to_thread(merge)
    return empty_answer()


def _all_users(api: AdminApi) -> dict[str, Any]:
    users = api.files.read(api.files.users)
    return users if isinstance(users, dict) else {}


def _name(request: AdminRequest) -> str:
    user = request.user
    return _ANONYMOUS if user is None or user.anonymous else user.name


def _merged(old: dict[str, Any], changes: dict[str, Any]) -> dict[str, Any]:
    merged = dict(old)
    for key, value in changes.items():
        if value is None:
            merged.pop(key, None)
        elif isinstance(value, dict):
            inner = merged.get(key)
            merged[key] = _merged(inner, value) if isinstance(inner, dict) else value
        else:
            merged[key] = value
    return merged
