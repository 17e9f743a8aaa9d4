"""The ``offer`` node: publishes a flow's tools over MCP, A2A and HTTP."""

from collections.abc import Mapping
from typing import ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.features.agents.nodes._calling import COLOR
from vgd_kernel.features.agents.offers import PROTOCOLS, Offers, OfferSettings
from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials

_OFFERED = ["tool", "offered resource", "offered prompt", "mcp server", "mcp tool", "a2a agent"]


class Offer(NodeWithCredentials):
    """Publishes *tool* nodes as MCP tools, as the skills of an A2A agent, or over HTTP.

    **Address**: `/offers/NAME` on the flows' port; once deployed also
    `/vgd/api/offers/DEPLOYMENT/NAME` on the server, which accepts its own tokens and routes to the
    worker. Its subpaths are `/mcp`, `/.well-known/agent-card.json`, `/openapi.json` and
    `/tools/TOOL`.

    **Each call** leaves its tool node with `msg.caller`, `msg.session` (A2A `contextId`, MCP
    `_meta.session`, or `?session=ID` in an MCP or HTTP URL) and `msg.request`. If its only argument
    is text, models get the tool's last 20 exchanges of the session in `msg.history`. Model output
    for the call is streamed to the caller. Bytes are returned as a file (`msg.filename`,
    `msg.mimeType`), and a list of MCP content blocks is returned unchanged. For A2A, `msg.reply`
    may be `status` (no artifact), `message` (no task) or `rejected`.

    MCP and A2A results have `msg.sources` under `visualgriddev/sources` in their metadata, and a
    note if the answer was cut off; HTTP has `X-Truncated: true` or the event `truncated`.

    **Key**: callers send it as `Authorization: Bearer`, or a token with a name and an expiry that
    `offer.token("ada", days=30)` derives from it. Without a key, only your account on this
    machine may call it. Every call and rejected request is logged.

    **Questions** of *ask a person* and approvals of tools wait for you, and pause the tool's
    timeout. With `questions="caller"`, the caller answers them instead, as it always does those of
    *ask the caller*: by MCP elicitation, A2A `input-required` or HTTP 202. Where the flow's state
    is stored, they and A2A tasks survive restarts; a task that was in progress starts again.

    **Limits**: 4 MB per request and 16 MB per response. A question expires after 30 days (one hour
    for MCP). The last 200 finished tasks are kept. Late and oversized responses and failed push
    notifications reach *catch* nodes.
    """

    spec = NodeSpec(
        type="offer",
        category="agents",
        roles=("calls tools", "public"),
        color=COLOR,
        icon="plug",
        reaches="network",
        reaches_if="push_hosts",
        inputs=0,
        outputs=0,
        keeps=True,
        modules=("a2a", "mcp"),
        extra="agents",
        tags=("publish", "serve", "mcp", "a2a", "openapi", "endpoint", "api"),
        form={
            "name": hint(description="Callers see this name, and it is part of the address."),
            "description": hint(),
            "tools": hint(widget="links", types=_OFFERED),
            **{name: hint() for name in PROTOCOLS},
            "public": hint(section="Access"),
            "questions": hint(
                labels={"caller": "The caller", "owner": "Canvas users"}, section="Access"
            ),
            "per_minute": hint(section="Access", half=True),
            "at_once": hint(section="Access", half=True),
            "push_hosts": hint(widget="texts", section="Network"),
            "own_url": hint(section="Network"),
        },
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"key": "password"}

    description: str = text_field(title="Description", description="Shown to callers.")
    tools: list[str] = Field(default=[], title="Publishes")
    mcp: bool = Field(default=True, title="Publish as an MCP server")
    a2a: bool = Field(default=False, title="Publish as an A2A agent")
    http: bool = Field(default=False, title="Publish as an HTTP endpoint with OpenAPI")
    public: bool = Field(default=False, title="Allow remote access without a key")
    questions: Literal["caller", "owner"] = Field(default="owner", title="Send questions to")
    per_minute: int = Field(
        default=600, ge=0, title="Requests per minute", description="Per caller. 0 means no limit."
    )
    at_once: int = Field(default=100, gt=0, title="Concurrent calls")
    push_hosts: list[str] = Field(
        default=[],
        title="Allowed private push hosts",
        description=(
            "Private hosts or networks that A2A callers can use for push notifications, such as "
            "10.1.0.0/16."
        ),
    )
    own_url: str = text_field(
        title="Public URL",
        description="The URL of the flows' port behind a proxy. Used in the agent card.",
    )

    @checked
    def _check_url(self) -> Self:
        if self.own_url.strip() and not self.own_url.strip().startswith(("http://", "https://")):
            raise ValueError("a public URL that starts with http:// or https://")
        return self

    def listens_or_repeats(self) -> bool:
        return True

    def start(self, ctx: Context) -> None:
        """Serve the offer."""
        terms = OfferSettings(
            name=ctx.name or ctx.id,
            description=self.description.strip(),
            nodes=tuple(dict.fromkeys(self.tools)),
            protocols=[name for name in PROTOCOLS if getattr(self, name)],
            key=self._credentials["key"].strip(),
            is_public=self.public,
            per_minute=self.per_minute,
            at_once=self.at_once,
            asks_caller=self.questions == "caller",
            push_hosts=[host.strip().lower() for host in self.push_hosts],
            own_url=self.own_url.strip().rstrip("/"),
        )
        ctx.service(Offers).open(ctx, terms)  # type: ignore[type-abstract]  # by protocol
