"""The admin API's routing table: method, path, permission and handler."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from vgd_kernel.features.nodered.admin import (
    auth,
    context,
    debug,
    diagnostics,
    flows,
    inject,
    library,
    nodes,
    placeholders,
    runtime_settings,
    welcome,
)
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest
from vgd_kernel.services.network.responses import Answer

Handler = Callable[[AdminApi, AdminRequest], Awaitable[Answer]]


@dataclass(frozen=True, slots=True)
class AdminRoute:
    """A route of the admin API.

    Attributes:
        method: In uppercase; GET also handles HEAD.
        url: An Express pattern whose first segment has no parameter.
        permission: The required permission; None for a public route.
    """

    method: str
    url: str
    permission: str | None
    handle: Handler


_MODULE = "/nodes/:module(@[^/]+/[^/]+|[^/@][^/]*)"

ROUTES = (
    AdminRoute("GET", "/auth/login", None, auth.get_login),
    AdminRoute("POST", "/auth/token", None, auth.post_token),
    AdminRoute("POST", "/auth/revoke", "", auth.post_revoke),
    AdminRoute("GET", "/flows", "flows.read", flows.get_flows),
    AdminRoute("POST", "/flows", "flows.write", flows.post_flows),
    AdminRoute("GET", "/flows/state", "flows.read", flows.get_state),
    AdminRoute("POST", "/flows/state", "flows.write", flows.post_state),
    AdminRoute("GET", "/flow/:id", "flows.read", flows.get_flow),
    AdminRoute("POST", "/flow", "flows.write", flows.post_flow),
    AdminRoute("PUT", "/flow/:id", "flows.write", flows.put_flow),
    AdminRoute("DELETE", "/flow/:id", "flows.write", flows.delete_flow),
    AdminRoute("GET", "/nodes", "nodes.read", nodes.get_all),
    AdminRoute("POST", "/nodes", "nodes.write", nodes.install),
    AdminRoute("GET", "/nodes/messages", "nodes.read", nodes.get_messages),
    AdminRoute("GET", f"{_MODULE}", "nodes.read", nodes.get_module),
    AdminRoute("PUT", f"{_MODULE}", "nodes.write", nodes.put_module),
    AdminRoute("DELETE", f"{_MODULE}", "nodes.write", nodes.uninstall),
    AdminRoute("GET", f"{_MODULE}/:set", "nodes.read", nodes.get_set),
    AdminRoute("PUT", f"{_MODULE}/:set", "nodes.write", nodes.put_set),
    AdminRoute("GET", f"{_MODULE}/:set/messages", "nodes.read", nodes.get_messages),
    AdminRoute("POST", "/inject/:id", "inject.write", inject.press),
    AdminRoute("POST", "/debug/:state", "debug.write", debug.switch_several),
    AdminRoute("POST", "/debug/:id/:state", "debug.write", debug.switch_one),
    AdminRoute("GET", "/context/:scope(global)", "context.read", context.read),
    AdminRoute("GET", "/context/:scope(global)/*", "context.read", context.read),
    AdminRoute("GET", "/context/:scope(node|flow)/:id", "context.read", context.read),
    AdminRoute("GET", "/context/:scope(node|flow)/:id/*", "context.read", context.read),
    AdminRoute("DELETE", "/context/:scope(global)/*", "context.write", context.delete),
    AdminRoute("DELETE", "/context/:scope(node|flow)/:id/*", "context.write", context.delete),
    AdminRoute("GET", "/settings", "settings.read", runtime_settings.read),
    AdminRoute("GET", "/settings/user", "settings.read", runtime_settings.get_user_settings),
    AdminRoute("POST", "/settings/user", "settings.write", runtime_settings.update_user_settings),
    AdminRoute("GET", "/diagnostics", "diagnostics.read", diagnostics.report),
    AdminRoute("GET", "/credentials/:type/:id", "credentials.read", nodes.get_credentials),
    AdminRoute("GET", "/icons", "nodes.read", placeholders.get_all),
    AdminRoute("GET", "/icons/:module/:icon", None, placeholders.get_one),
    AdminRoute("GET", "/icons/:scope/:module/:icon", None, placeholders.get_one),
    AdminRoute("GET", "/locales/*", None, placeholders.get_locale),
    AdminRoute("GET", "/plugins", "plugins.read", placeholders.get_plugins),
    AdminRoute("GET", "/plugins/messages", "plugins.read", placeholders.get_plugin_messages),
    AdminRoute("GET", "/library/:library/:type", "library.read", library.read),
    AdminRoute("GET", "/library/:library/:type/*", "library.read", library.read),
    AdminRoute("POST", "/library/:library/:type/*", "library.write", library.save),
)
"""Matched in this order."""

WELCOME = AdminRoute("GET", "/", None, welcome.show)
"""A fallback if no flow handles the path. It reveals nothing that needs a login."""

METRICS = AdminRoute("GET", "/metrics", "diagnostics.read", diagnostics.get_metrics)
"""Only a fallback, because many flows serve their own metrics at this path."""
