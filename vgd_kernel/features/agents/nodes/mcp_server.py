"""The ``mcp server`` config node: connects to an MCP server by its URL or its command."""

import re
from typing import ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.agents.addresses import Address, address_hosts
from vgd_kernel.features.agents.calls import Target
from vgd_kernel.features.agents.nodes._calling import COLOR, router_of
from vgd_kernel.features.agents.nodes._mcp import EXTRA, MODULES, ServerTools
from vgd_kernel.features.agents.nodes._target_config import (
    LOGINS,
    SECRET_LOGINS,
    TARGET_FORM,
    TargetConfig,
    check_address,
    login_field,
    own_url_field,
)
from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, current, folder_of
from vgd_kernel.toolkit.security.credentials import CredentialModes
from vgd_kernel.toolkit.security.guard import Reach

_WORD = re.compile(r"""(?:"[^"]*"|'[^']*'|[^\s"'])+""")
_QUOTED = re.compile(r""""([^"]*)"|'([^']*)'""")


class McpServer(TargetConfig):
    """An MCP server, for *mcp tool*, *mcp resource* and *mcp prompt* nodes and for an *agent*.

    **URL** (`https://host/mcp`) or **Command** (`npx -y @modelcontextprotocol/server-memory`). A
    command is started when it is first needed, and restarted if it exits. It runs without a shell,
    so quote arguments that contain spaces. It gets `PATH`, `HOME` and the variables that you list;
    an *API key* is passed in the variable that you enter in **API key header**.

    The transport of a URL is detected: Streamable HTTP, or the older SSE (`https://host/sse`).

    **OAuth sign-in**: the link appears in the *Questions* panel and in the log. The tokens stay on
    this machine and are refreshed. Client ID and issuer are needed only where clients cannot
    register themselves. Questions that a server asks during a call appear under *Questions* too,
    until the call times out.

    **Agents**: list this node among the tools of an *agent* to give it all the server's tools, or
    an *mcp tool* node for one. When the list changes, the changes are logged and agents get the new
    list. Tool results are treated as untrusted text. Retries and the circuit breaker work as in
    *endpoint*.
    """

    spec = NodeSpec(
        type="mcp server",
        category="agents",
        color=COLOR,
        icon="plug",
        reaches="network, processes",
        guarded=True,
        inputs=0,
        outputs=0,
        config=True,
        modules=MODULES,
        extra=EXTRA,
        labels=(Label("{url}"), Label("{command}")),
        form={
            "url": hint(),
            "command": hint(when={"url": [""]}),
            "variables": hint(widget="pairs", section="Command"),
            "folder": hint(section="Command"),
            **TARGET_FORM,
            "login": hint(labels={**LOGINS, "person": "OAuth sign-in"}),
            "client": hint(when={"login": ["client", "person"]}),
            "scopes": hint(when={"login": ["client", "person"]}),
            "issuer": hint(when={"login": ["person"]}),
            "own_url": hint(when={"login": ["person"]}),
            "prefix": hint(section="Agents"),
            "trust_hints": hint(section="Agents"),
        },
        browse={"folder": Browse("folder")},
    )
    credential_modes: ClassVar[CredentialModes] = {"secret": {"login": [*SECRET_LOGINS, "person"]}}

    url: str = text_field(
        title="URL", description="The URL of a running server. Alternatively, enter a command."
    )
    command: str = text_field(
        title="Command", description="Starts a server that uses the stdio transport."
    )
    variables: dict[str, str] = Field(default={}, title="Environment variables")
    folder: str = text_field(title="Working directory", description="Default: the flow's folder.")
    login: Literal["none", "token", "key", "password", "client", "person"] = login_field()  # type: ignore[assignment]  # one more
    issuer: str = text_field(
        title="Issuer", description="URL of the authorization server that issued the client ID."
    )
    own_url: str = own_url_field()
    prefix: str = text_field(
        title="Tool name prefix", description="Distinguishes tools from different servers."
    )
    trust_hints: bool = Field(
        default=True,
        title="Trust read-only hints on tools",
        description="If off, every tool requires approval after the model has read untrusted text.",
    )

    @checked
    def _check_target(self) -> Self:
        check_address("url", self.url, "mcp")
        if _WORD.sub("", self.command).strip():
            raise ValueError("command: A quote is not closed. Add the closing quote.")
        if self.command.strip() and not self.url.strip() and self.login not in ("none", "key"):
            raise ValueError(
                "login: A command cannot use this authentication. Choose none or an API key."
            )
        is_registered = self.login == "person" and self.client and "://" not in self.client
        if is_registered and not self.issuer:
            raise ValueError("issuer: The client ID has no issuer. Enter the URL of its issuer.")
        return self

    def target(self, ctx: Context | None) -> Target:
        """Return where the server is.

        Raises:
            FlowError: Neither URL nor command is set.
        """
        if self.url.strip():
            address, own_url = Address.parse(self.url, protocol="mcp"), self.own_url.rstrip("/ ")
            return self._target(address, ctx, asks_people=True, issuer=self.issuer, own_url=own_url)
        words = [_QUOTED.sub(r"\1\2", word) for word in _WORD.findall(self.command)]
        if not words:
            raise FlowError("The mcp server has no URL or command. Enter one of them.")
        address = Address("mcp", f"stdio://{self.name or words[0].rpartition('/')[2]}")
        folder = current.folder if ctx is None else folder_of(ctx.service)
        directory = folder.locate(self.folder)
        if not directory and folder is not NO_FOLDER:
            directory = str(folder.directory)
        process = {"command": words, "env": self.variables, "cwd": directory}
        return self._target(address, ctx, asks_people=True, **process)

    def reach(self) -> Reach:
        if not self.url.strip():
            return Reach(unguarded="starts a command")
        if self.login == "person":
            return Reach(unguarded="signs in to hosts that the server specifies")
        return Reach(hosts=address_hosts(self.url, "mcp"))

    def start(self, ctx: Context) -> None:
        """Share the link and the tools."""
        link = router_of(ctx.service).link(self.target(ctx), ctx)
        ctx.share(ServerTools(ctx, link, prefix=self.prefix, trusts_hints=self.trust_hints))
