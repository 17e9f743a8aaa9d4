"""Converts ``settings.js`` to VGD's settings, and reports those that do not apply.

Settings that are already set take precedence.

It also builds the settings for Node-RED's own runtime, and lists the core nodes that must run
there.
"""

import logging
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from vgd_kernel.engine.state.context_store import UnlistedValues
from vgd_kernel.features.community.user_settings import PackageRules, UserSettings
from vgd_kernel.features.nodered.settings import ServeSettings
from vgd_kernel.features.nodered.settings_js.reader import (
    CODE,
    GuardError,
    SettingsJs,
    as_list,
    has_code,
)
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.basic_auth import BasicAuth
from vgd_kernel.services.network.layers import as_prefix
from vgd_kernel.settings import Settings, change_environment
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.security.module_rules import ModuleRules

logger = logging.getLogger(__name__)

_LEVELS = {"off": 100, "fatal": logging.CRITICAL, "error": logging.ERROR, "warn": logging.WARNING}
_CORS_KEYS = {
    "methods": "methods", "headers": "allowed_headers", "allowedHeaders": "allowed_headers",
    "exposedHeaders": "exposed_headers", "credentials": "credentials", "maxAge": "max_age_s",
    "optionsSuccessStatus": "success_status",
}  # fmt: skip


def cors_needs_nodejs(options: Any) -> bool:
    """Return whether only the package ``cors`` can apply these options."""
    return has_code(options) or (
        isinstance(options, dict) and bool(options.get("preflightContinue"))
    )


def cors_table(options: Any) -> dict[str, Any] | None:
    """Convert options of the npm package ``cors``; None if they are off or need Node.js.

    >>> cors_table({"origin": ["https://a.org", {"$pattern": "b$"}], "maxAge": 5})
    {'origin': ['https://a.org', '/b$/'], 'max_age_s': 5}
    """
    options = {} if options is True else options
    if not isinstance(options, dict) or cors_needs_nodejs(options):
        return None
    origins = []
    for each in as_list(options.get("origin", "*")):
        if each is True:  # any origin
            origins.append("/./")
        elif isinstance(each, dict):
            origins.append(f"/{each['$pattern']}/")
        else:
            origins.append(each)
    rest = {name: options[key] for key, name in _CORS_KEYS.items() if key in options}
    return {"origin": origins, **rest} if origins else None


def basic_auth(js: SettingsJs, name: str, value: Any, *, websockets: bool = False) -> BasicAuth:
    """Return a ``{user, pass}`` setting.

    Raises:
        GuardError: It is not one.
    """
    try:
        return BasicAuth(user=value["user"], password=value["pass"], websockets=websockets)
    except KeyError, TypeError, ValueError:
        cause = "it must have a user, and a pass as printed by `npx node-red-admin hash-pw`"
        raise GuardError(js.file, name, cause) from None


def _seconds(milliseconds: Any) -> float | None:
    return float(milliseconds) / 1000 or None


def _bytes(size: Any) -> int:
    match = re.fullmatch(r"([\d.]+) *(?:([kmgt])?b)?", str(size).strip().lower())
    if match is None:
        raise ValueError(size)
    return int(float(match[1]) * 1024 ** " kmgt".index(match[2] or " "))


_PLAIN: dict[str, tuple[str, str, Callable[[Any], Any]]] = {
    "uiPort": ("network", "http_port", int),
    "apiMaxLength": ("network", "http_body_limit_bytes", _bytes),
    "httpNodeCors": ("network", "http_node_cors", cors_table),
    "httpAdminCors": ("serve", "admin_cors", cors_table),
    "mqttReconnectTime": ("network", "mqtt_reconnect_s", _seconds),
    "socketReconnectTime": ("network", "socket_reconnect_s", _seconds),
    "socketTimeout": ("network", "socket_timeout_s", _seconds),
    "httpRequestTimeout": ("network", "http_request_timeout_s", _seconds),
    "inboundWebSocketTimeout": ("network", "inbound_websocket_timeout_s", _seconds),
    "tcpMsgQueueSize": ("network", "tcp_message_queue_size", int),
    "nodeMessageBufferMaxLength": ("flows", "node_message_buffer_max_length", int),
    "fileWorkingDirectory": ("flows", "file_working_directory", str),
    "adminAuth.sessionExpiryTime": ("serve", "session_expiry_s", float),
    "disableEditor": ("serve", "editor", lambda is_off: not is_off),
}


def apply_settings_js(js: SettingsJs, settings: Settings) -> Settings:
    """Merge the file into the settings, set its variables, and log the unsupported settings.

    Raises:
        GuardError: A guard cannot be applied.
    """
    if js.file is None:
        return settings
    logger.info("Settings file: %s", js.file)
    skipped = check_coverage(js, _PLAIN)
    settings = _with_logins(js, settings, skipped)
    for name, table, key, value in _changes(js, settings, skipped):
        try:
            changed = settings.with_values({table: {key: value}})
        except PlatformError:
            skipped.append(f"{name} (invalid value)")
            continue
        own = getattr(settings, table)
        is_set = bool(own.context_stores) if table == "context" else key in own.model_fields_set
        if not is_set or key == "admin":
            settings = changed
        elif changed.value(key) != settings.value(key) and (name, value) != ("uiPort", 1880):
            skipped.append(f"{name} (VGD's setting {key} takes precedence)")
    if skipped:
        logger.warning("These settings of %s are not applied: %s.", js.file, ", ".join(skipped))
    change_environment(js.environment)
    if level := _LEVELS.get(str(js.get("logging.console.level"))):
        logging.getLogger().setLevel(level)
    return settings


def _changes(
    js: SettingsJs, settings: Settings, skipped: list[str]
) -> Iterator[tuple[str, str, str, Any]]:
    """Yield each setting's name in the file, and its table, key and value in VGD's settings."""
    for name, (table, key, convert) in _PLAIN.items():
        try:
            if js.get(name) is not None:
                yield name, table, key, convert(js.get(name))
        except KeyError, TypeError, ValueError:
            skipped.append(f"{name} (invalid value)")
    admin_root, serve = js.root("httpAdminRoot"), settings[ServeSettings]
    if admin_root is not None:
        yield "httpAdminRoot", "serve", "admin_root" if admin_root else "admin", admin_root
    if root := js.root("httpNodeRoot"):
        yield "httpNodeRoot", "network", "http_node_root", f"{as_prefix(str(root))}/"
    if host := js.get("uiHost"):
        is_open = (
            serve.admin and admin_root is not False and not (serve.is_guarded or serve.insecure)
        )
        if is_open and not is_loopback(str(host)):
            skipped.append("uiHost (anyone could deploy flows; set adminAuth or pass --insecure)")
        else:
            yield "uiHost", "network", "http_host", host
    if (auth := js.auth("httpNodeAuth")) is not None and not has_code(auth):
        yield "httpNodeAuth", "network", "http_node_auth", basic_auth(js, "httpNodeAuth", auth)
    if secret := js.get("credentialSecret"):
        yield "credentialSecret", "serve", "credential_secret", secret
    elif secret is False and serve.credential_secret is None:
        yield "credentialSecret", "serve", "encrypt_credentials", False
    if stores := js.get("contextStorage"):
        if isinstance(stores, dict):
            stores = {name: _store(js, name, store, skipped) for name, store in stores.items()}
        yield "contextStorage", "context", "context_stores", stores


def _store(js: SettingsJs, name: str, store: Any, skipped: list[str]) -> Any:
    if not isinstance(store, dict):
        return store
    if store.get("module") != "localfilesystem":
        if store.get("module") != "memory":
            skipped.append(f"contextStorage.{name} (a custom module; this store is only in memory)")
        return {"module": "memory"}
    config = store.get("config") or {}
    table = {key: config[key] for key in ("cache", "flushInterval") if key in config}
    folder = js.locate(str(config["dir"])) if config.get("dir") else None
    return {
        **table,
        "module": "localfilesystem",
        "base": config.get("base") or "context",
        "dir": folder,
    }


def _with_logins(js: SettingsJs, settings: Settings, skipped: list[str]) -> Settings:
    """Add the users and tokens of ``adminAuth`` to those of ``vgd.toml``."""
    auth, serve = js.get("adminAuth"), settings[ServeSettings]
    if not auth:
        return settings
    if auth.get("type") == "strategy":
        if serve.admin and js.root("httpAdminRoot") is not False and not serve.is_guarded:
            cause = "Passport strategies are not supported"
            raise GuardError(js.file, "adminAuth", cause, "Set VGD_ADMIN_TOKEN, pass --no-admin")
        skipped.append("adminAuth.strategy")
    users, tokens, default = (
        auth.get(key) if auth.get(key) != CODE else None for key in ("users", "tokens", "default")
    )
    try:
        if auth.get("type") == "credentials" and auth.get("authenticate") == CODE:
            # As in Node-RED, only the function can log these users in.
            users = [{**user, "password": ""} for user in as_list(users)]
        logins = {
            "admin_auth": True,
            "admin_users": [*serve.admin_users, *map(_user, as_list(users))],
            "admin_tokens": [*serve.admin_tokens, *map(_token, as_list(tokens))],
            "admin_default": serve.admin_default or (default or {}).get("permissions"),
        }
        return settings.with_values({"serve": logins})
    except AttributeError, KeyError, TypeError, PlatformError:
        cause = (
            "each user needs a username, each token a token and a user, and permissions are text"
        )
        raise GuardError(js.file, "adminAuth", cause) from None


def _user(user: Mapping[str, Any]) -> dict[str, Any]:
    rest = {"password": user.get("password", ""), "permissions": user.get("permissions", ())}
    return {"username": user["username"], **rest}


def _token(token: Mapping[str, Any]) -> dict[str, Any]:
    return {"token": token["token"], "user": token["user"], "permissions": token.get("scope", ())}


def function_modules(js: SettingsJs) -> ModuleRules:
    """Return which modules function nodes may name."""
    if js.get("functionExternalModules") is False:
        return ModuleRules(denied=["*"])
    lists = js.get("externalModules.modules") or {}
    return ModuleRules(lists.get("allowList") or (), lists.get("denyList") or ())


def user_settings(js: SettingsJs, settings: Settings) -> UserSettings:
    """Return the settings for Node-RED's runtime, and the core nodes that must run there."""
    by_type = {
        kind: name for name, kinds in NODE_SETTINGS.items() if js.get(name) for kind in kinds
    }
    if cors_needs_nodejs(js.get("httpNodeCors")):
        by_type["http in"] = "httpNodeCors"
    if has_code(js.auth("httpNodeAuth")):
        by_type["http in"] = "httpNodeAuth"
    overrides: dict[str, Any] = {
        "httpAdminRoot": f"{as_prefix(settings[ServeSettings].admin_root)}/",
        "httpStatic": [
            {"path": str(js.locate(str(entry["path"]))), "root": f"{as_prefix(entry['root'])}/"}
            for entry in js.statics()
        ]
        or None,
    }
    if settings.network.http_node_cors is not None:
        overrides["httpNodeCors"] = None  # Python adds the headers
    is_unlisted = bool(js.globals) and isinstance(js.globals, UnlistedValues)
    nodes_dirs = tuple(js.locate(str(name)) for name in as_list(js.get("nodesDir")))
    rules = PackageRules.of(js.values)
    return UserSettings(
        js.file,
        overrides,
        js.live_globals,
        by_type,
        nodes_dirs,
        rules,
        has_unlisted_globals=is_unlisted,
    )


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
