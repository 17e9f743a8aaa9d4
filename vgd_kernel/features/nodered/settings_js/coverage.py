"""Reports the Node-RED settings that do not apply, so that none is ignored silently."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator
from typing import Any

from vgd_kernel.features.nodered.settings_js.reading import CODE, GuardError, SettingsJs, as_list

logger = logging.getLogger(__name__)

NODE_SETTINGS = {
    "httpServerOptions": ("http in",),
    "httpNodeMiddleware": ("http in",),
    "webSocketNodeVerifyClient": ("websocket-listener",),
    "execMaxBufferSize": ("exec",),
    "globalFunctionTimeout": ("function",),
    "proxyOptions": ("http request", "mqtt-broker", "websocket-client"),
}
"""Settings that only Node-RED's own nodes apply, so tabs with these types run there."""

_APPLIED = frozenset({
    "adminAuth", "contextStorage", "credentialSecret", "dashboard", "editorTheme.projects",
    "externalModules.palette", "editorTheme.palette.editable", "functionExternalModules",
    "externalModules.modules.allowList", "externalModules.modules.denyList",
    "flowFile", "httpAdminAuth", "httpAdminMiddleware", "httpAdminRoot",
    "httpAuth", "httpNodeAuth", "httpNodeRoot", "httpRoot", "https", "httpsRefreshInterval",
    "httpStatic", "httpStaticAuth", "httpStaticCors", "httpStaticRoot", "nodesDir", "requireHttps",
    "serialReconnectTime", "ui", "uiHost", "exportGlobalContextKeys", *NODE_SETTINGS,
})  # fmt: skip

_RULE_LISTS = [
    f"externalModules.{part}.{kind}List"
    for part in ("modules", "palette")
    for kind in ("allow", "deny")
]
_UNSUPPORTED_GUARDS = ("nodesExcludes", "nodesIncludes", "safeMode")

_WITHOUT_EFFECT: dict[str, tuple[Any, ...]] = {
    "flowFilePretty": (True,), "diagnostics.enabled": (True,), "diagnostics.ui": (True, False),
    "runtimeState.enabled": (True, False), "runtimeState.ui": (False,),
    "telemetry.enabled": (False,), "telemetry.updateNotification": (False,),
    "logging.console.level": ("info", "warn", "error", "fatal", "off"),
    "logging.console.metrics": (False,), "logging.console.audit": (False,),
    "functionTimeout": (0,), "debugMaxLength": (1000,), "debugStatusLength": (32,),
    "debugUseColors": (False,), "editorTheme.codeEditor.lib": ("monaco", "ace"),
    "editorTheme.markdownEditor.mermaid.enabled": (True,), "editorTheme.tours": (False,),
    "editorTheme.multiplayer.enabled": (False,), "lang": ("en-US",), "readOnly": (False,),
    "tlsConfigDisableLocalFiles": (False,), "verbose": (False,), "autoInstallModules": (False,),
    "storageModule": (), "httpAdminCookieOptions": (), "nodeDefaults": (), "paletteCategories": (),
    "coreNodesDir": (), "runtimeSyncDelivery": (False,), "nodeCloseTimeout": (15000,),
    "externalModules.autoInstall": (False,), "externalModules.autoInstallRetry": (30,),
    "externalModules.modules.allowInstall": (True, False), "editorTheme.palette.catalogues": (),
    "envVarExcludes": ([],), "httpRequestTimingLog": (False,), "webSocketKeepAliveTime": (),
}  # fmt: skip
"""Node-RED's other settings, with the values that need no warning: VGD's, or the default file's."""


def check_coverage(js: SettingsJs, translated: Iterable[str]) -> list[str]:
    """Return Node-RED's settings that do not apply, and log those that are left to packages.

    Raises:
        GuardError: One is a guard.
    """
    if lost := [name for name in _UNSUPPORTED_GUARDS if js.get(name)]:
        raise GuardError(js.file, ", ".join(lost), "vgd serve does not support it", "Remove it")
    for name in ("httpNodeMiddleware", "httpAdminMiddleware"):
        if any(each != CODE and not isinstance(each, list) for each in as_list(js.get(name))):
            raise GuardError(js.file, name, "it must be a function or an array of functions")
    for name in _RULE_LISTS:
        rules = js.get(name) or []
        if not isinstance(rules, list) or not all(isinstance(rule, str) for rule in rules):
            raise GuardError(js.file, name, "it must be an array of strings")
    handled = {*_APPLIED, *_UNSUPPORTED_GUARDS, *translated, "userDir"}
    rest = [name for name in js.values if name not in handled]
    known = {name.partition(".")[0] for name in _WITHOUT_EFFECT}
    if foreign := [name for name in rest if name not in known]:
        logger.info("Settings that only community nodes can read: %s", ", ".join(foreign))
    skipped = [path for name in rest if name in known for path in _changed(name, js.values[name])]
    folder = js.get("userDir")
    if folder and js.file and js.locate(str(folder)) != js.file.parent:
        skipped.append("userDir (the folder of settings.js is the user directory)")
    return skipped


def _changed(path: str, value: Any) -> Iterator[str]:
    if path in _APPLIED or value == {}:
        return
    if isinstance(value, dict) and any(name.startswith(f"{path}.") for name in _WITHOUT_EFFECT):
        for key, item in value.items():
            yield from _changed(f"{path}.{key}", item)
    elif value not in _WITHOUT_EFFECT.get(path, ()):
        yield path
