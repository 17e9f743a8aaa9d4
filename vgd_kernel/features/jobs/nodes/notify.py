"""The notify node: sends a notification to Slack, Teams or another service with Apprise."""

import asyncio
import re
from collections.abc import Mapping
from typing import ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.jobs.apprise_urls import Destination
from vgd_kernel.features.jobs.mailer import Mailer
from vgd_kernel.features.jobs.nodes._text import Template, as_text, renderer
from vgd_kernel.model import Context, Label, Message, NodeSpec, Receive, code_field, text_field
from vgd_kernel.model.errors import FlowError, PeerError, VgdError
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.security.confinement import SandboxError, how_to_grant
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, guard_of

_SEPARATOR = re.compile(r"[\s,]+(?=[A-Za-z0-9]+://)")
_UNKNOWN_HOSTS = "uses a service whose hosts cannot be checked"


class Notify(NodeWithCredentials):
    """Sends a notification to Slack, Microsoft Teams, Discord, ntfy, Telegram or another service.

    The **URL** is a secret. Paste the webhook URL from Slack, Teams or Discord, or enter an
    [Apprise URL](https://appriseit.com/services/) such as `ntfy://TOPIC` or `tgram://TOKEN/CHAT`.
    Separate several URLs with spaces. URL options that read files, and services on the local
    desktop, are not supported. On a hub, email services are refused: use *send email*.

    **Title** and **Message** are Mustache templates, such as `{{payload.rows}} rows loaded`. They
    may contain a date with a format, such as `{date-1mo:%B %Y}`, and are sent as plain text, up to
    20,000 characters.

    In a sandbox, allow the service's host. That works for Slack, Teams, Discord, ntfy, Telegram,
    Google Chat, Mattermost, Gotify, Pushover and `json://`; others need the node type `notify`.

    **Input**: `topic` and `payload` fill an empty **Title** and **Message**. A table is sent as its
    first 20 rows.

    **Output**: the same message, after every service has accepted the notification. A failed
    delivery is an error, even if other services got it.
    """

    spec = NodeSpec(
        type="notify",
        category="network",
        color="#A9CBEF",
        icon="send",
        reaches="network",
        guarded=True,
        keeps=True,
        labels=(Label("{title}"),),
        modules=("apprise",),
        extra="notify",
        form={
            "title": hint(),
            "message": hint(),
            "level": hint(
                labels={name: name.title() for name in ("info", "success", "warning", "failure")}
            ),
        },
        tags=(
            *("apprise", "ntfy", "telegram", "mattermost", "google chat", "pushover", "gotify"),
            *("matrix", "sms", "twilio", "pagerduty", "push", "alert", "microsoft teams"),
        ),
        best_for=("slack", "teams", "discord", "notification"),
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"url": "password"}

    title: Template = text_field(title="Title", description="Empty: msg.topic.")
    message: Template = code_field(
        title="Message", language="mustache", description="Empty: msg.payload."
    )
    level: Literal["info", "success", "warning", "failure"] = Field(default="info", title="Level")

    def _destinations(self) -> list[Destination]:
        return [Destination(url) for url in _SEPARATOR.split(self._credentials["url"]) if url]

    def reach(self) -> Reach:
        """Return the hosts of its services, where it has been given their URLs."""
        try:
            hosts = [each.hosts() for each in self._destinations()]
        except FlowError:  # the first message reports it
            return Reach()
        known = [host for each in hosts for host in each or ()]
        return Reach(hosts=known, unguarded=_UNKNOWN_HOSTS if None in hosts else "")

    def start(self, ctx: Context) -> Receive:
        """Send one notification at a time, in a thread."""
        if not self._credentials["url"].strip():
            raise FlowError("The notify node has no URL. Enter one under Credentials.")
        guard, is_on_hub = guard_of(ctx.service), ctx.service(Mailer).is_on_hub
        title_of, text_of = renderer(ctx, self.title), renderer(ctx, self.message)

        def check(destination: Destination) -> None:
            if is_on_hub:
                destination.refuse_email()
            if (hosts := destination.hosts()) is None and guard.is_active:
                advice = how_to_grant("node", self.spec.type)
                text = f"The sandbox refused this node: it {_UNKNOWN_HOSTS}. {advice}"
                raise SandboxError(text, "refused")
            for host, port in hosts or ():
                guard.check_host(host, port)

        def send(title: str, text: str) -> str:
            if not (title.strip() or text.strip()):
                raise FlowError("The notification is empty. Fill in Message, or set msg.payload.")
            destinations, sent, failures = self._destinations(), [], []
            for destination in destinations:
                check(destination)
            for destination in destinations:
                try:
                    destination.send(*((title, text) if text.strip() else ("", title)), self.level)
                    sent.append(destination.name)
                    if recorder := recorder_of(ctx):
                        recorder.sent(destination.name)
                except PeerError as error:
                    failures.append(str(error))
            if failures:
                others = f" It was sent to {', '.join(sent)}." if sent else ""
                raise PeerError(" ".join(failures) + others)
            return ", ".join(sent)

        async def work(msg: Message) -> Message:
            ctx.status("blue", "ring", "sending")
            try:
                title = title_of(msg) if self.title.strip() else as_text(msg.get("topic"))
                text = text_of(msg) if self.message.strip() else as_text(msg.get("payload"))
                names = await asyncio.to_thread(send, title, text)
            except Exception as error:
                ctx.status("red", "ring", str(error)[:80] if isinstance(error, VgdError) else "")
                raise
            ctx.status("green", "dot", f"sent to {names}")
            return msg

        return ctx.parallel(work, at_once=1)
