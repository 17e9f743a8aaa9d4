"""`PageNode`, the base class of nodes that serve a page: its URL, its access and its route."""

from __future__ import annotations

import hmac
import re
import secrets
from collections.abc import Awaitable, Callable, Mapping
from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field, field_validator

from vgd_kernel.model import Context, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text, has_environment
from vgd_kernel.toolkit.net.http import PAGE_KEY, HttpServer, unguarded
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials

if TYPE_CHECKING:
    from vgd_kernel.features.tables.reports.pages.app import Visitor

_PATH = re.compile(r"/?([\w~-][\w.~-]*/)*[\w~-][\w.~-]*/?", re.ASCII)

_PROCESS_SECRET = secrets.token_bytes(32)
"""Keys derive from it, so that an open page stays valid when a kernel runs its flow again."""


def page_key(ctx: Context, path: str) -> str:
    """Return the key with which the server's page proxy opens a page."""
    identity = f"{platform(ctx).run_name} {path}"
    return hmac.digest(_PROCESS_SECRET, identity.encode(), "sha256").hex()


def check_access(url: str, password: str, *, is_public: bool) -> None:
    """Raise a `FlowError` if the settings leave any doubt about who may open a page."""
    if (password or is_public) and not url:
        raise FlowError("A password and Public apply only to a page. Set its URL, or remove them.")
    if password and is_public:
        raise FlowError("A public page cannot have a password. Remove one of the two.")
    for name, value in (("password", password), ("URL", url)):
        if re.fullmatch(r"\$[{(]\w+[})]", value):
            raise FlowError(f"The {name} names an environment variable that is not set.")


class PageNode(NodeWithCredentials):
    """A node that can serve a page on the port of the *http in* nodes."""

    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "password": "password"
    }

    title: Text = text_field(title="Title")
    url: Text = text_field(title="URL", description="The path of the page, such as /line-1.")
    public: bool = Field(
        default=False,
        title="Public",
        description="Anyone who can reach the port can open the page, without a password.",
    )

    @field_validator("url")
    @classmethod
    def _check_url(cls, url: str) -> str:
        if url and not (_PATH.fullmatch(url) or has_environment(url)):
            raise ValueError("a path of letters, digits and hyphens, such as /line-1")
        return url

    def _check_access(self) -> None:
        check_access(self.url, self._credentials["password"], is_public=self.public)

    def _serve_page(self, ctx: Context, serve: Callable[[Visitor], Awaitable[None]]) -> None:
        """Serve the page until the node stops, and show its address in the status."""
        from vgd_kernel.features.tables.reports.pages.app import PageApp
        from vgd_kernel.system.http_access import Access

        path = "/" + self.url.strip("/")
        key = page_key(ctx, path)
        access = Access(password=self._credentials["password"], is_public=self.public, key=key)
        app = PageApp(access, serve)
        ctx.on_close(app.close)  # after its route is gone, so that no visitor comes meanwhile
        server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
        try:
            ctx.on_close(server.add_app(path, app, unguarded))  # it asks for the password itself
        except FlowError as error:  # not fatal: a test may run beside a live run
            ctx.status("red", "ring", error.seen)
            ctx.log(f"The page is unavailable: {error}", level="error")
            return
        ctx.offer(PAGE_KEY, lambda: key)
        if server.detour:
            ctx.log(server.detour, level="warn")
        ctx.status("green", "dot", f"{server.root}{path} on port {server.port}")
