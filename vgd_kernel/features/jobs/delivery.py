"""Delivers a notification to the log, a webhook, a chat service, email or a deployed flow."""

import asyncio
import contextlib
import html
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import quote, unquote
from uuid import uuid4

from vgd_kernel.features.jobs.apprise_urls import MAX_CHARACTERS, Destination, is_apprise_receiver
from vgd_kernel.features.jobs.mail import Attachment, Mail, Rejection, send_by_smtp
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.model.errors import PeerError, VgdError
from vgd_kernel.system.http import httpx_tls

WAITS_S = (0.0, 10.0, 60.0, 600.0, 3600.0)
"""Delay before each attempt. After the last one, the failure is only logged."""

TIMEOUT_S = 20.0

SendToFlow = Callable[[str, str, dict[str, Any]], Awaitable[object]]
"""Sends a message to a node, given the deployment's name and the node's id or name."""

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Notification:
    """A notification that is ready to send.

    Attributes:
        to: ``log``, ``mailto:ADDRESS``, ``flow:DEPLOYMENT/NODE``, a URL that gets ``body``, an
            Apprise URL, or ``slack:`` and a webhook URL that gets ``text``.
        subject: One line.
        topic: The topic of the message to a flow.
        body: JSON object for webhooks and flows.
        shown_to: The name that errors use for a secret URL.
        attachments: Files, for email only.
        id: Hexadecimal digits that identify its email in every attempt.
    """

    to: str
    subject: str
    text: str
    topic: str
    body: dict[str, Any]
    level: int = logging.INFO
    shown_to: str = ""
    attachments: Sequence[Attachment] = ()
    id: str = field(default_factory=lambda: uuid4().hex)


class NotificationSender:
    """Delivers notifications, with retries.

    Attributes:
        resolve: Replaces references to stored secrets in a URL.
    """

    def __init__(
        self, settings: ScheduleSettings, send: SendToFlow, *, waits_s: Sequence[float] = WAITS_S
    ) -> None:
        self._settings = settings
        self._send = send
        self._waits_s = waits_s
        self.resolve: Callable[[str], str] = str

    async def deliver(
        self,
        notification: Notification,
        failed: Callable[[str], Awaitable[None] | None] | None = None,
        hurry: asyncio.Event | None = None,
    ) -> bool:
        """Deliver a notification, and return whether every recipient got it.

        An email is retried only for the recipients that were refused temporarily. After each
        incomplete attempt, ``failed`` gets the remaining problems. ``hurry`` ends the waiting.
        """
        to, final, reason = notification.shown_to or notification.to, [], ""
        is_unconfirmed = False
        for wait_s in self._waits_s:
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for((hurry or asyncio.Event()).wait(), wait_s)
            try:
                rejections = await self._try(notification)
            except VgdError as error:
                temporary = [str(error)]
            else:
                is_unconfirmed |= any(not each.code for each in rejections)
                final += [str(each) for each in rejections if not each.is_temporary]
                temporary = [str(each) for each in rejections if each.is_temporary]
                rest = ",".join(each.address for each in rejections if each.is_temporary)
                notification = replace(notification, to=f"mailto:{quote(rest)}")
            if not (reason := "; ".join([*final, *temporary])):
                return True
            if failed is not None and (pending := failed(reason)) is not None:
                await pending
            if not temporary:
                break
        outcome = "may not have been" if is_unconfirmed else "was not"
        logger.error("%s, and %s %s notified: %s", notification.subject, to, outcome, reason)
        return False

    async def _try(self, notification: Notification) -> list[Rejection]:
        kind, _, rest = notification.to.partition(":")
        match kind:
            case _ if is_apprise_receiver(notification.to):
                await asyncio.to_thread(self._notify, notification)
            case "log":
                lines = [line.rstrip(".") for line in notification.text.splitlines() if line]
                logger.log(notification.level, "%s", "; ".join(lines))
            case "flow":
                name, _, node = rest.partition("/")
                await self._send(
                    name, node, {"topic": notification.topic, "payload": notification.body}
                )
            case "mailto":
                mail = Mail(
                    unquote(rest), notification.subject, notification.text,
                    notification.attachments, id=notification.id,
                )  # fmt: skip
                return await asyncio.to_thread(send_mail, self._settings, mail)
            case "slack":  # unescaped, a node named <!channel> would call everybody
                await _post(
                    rest,
                    {"text": html.escape(notification.text, quote=False)},
                    notification.shown_to,
                )
            case _:
                url = await asyncio.to_thread(self.resolve, notification.to)
                await _post(url, notification.body, notification.shown_to or notification.to)
        return []

    def _notify(self, notification: Notification) -> None:
        destination = Destination(self.resolve(notification.to))
        if self._settings.space_name:
            destination.refuse_email()
        level = "failure" if notification.level >= logging.ERROR else "info"
        destination.send(notification.subject, notification.text[:MAX_CHARACTERS], level)


async def _post(url: str, body: dict[str, Any], shown_url: str) -> None:
    """Post JSON to a URL; raise `PeerError` if it does not respond or refuses."""
    import httpx

    try:
        async with httpx.AsyncClient(timeout=TIMEOUT_S, verify=httpx_tls()) as client:
            response = await client.post(url, json=body)
    except (httpx.HTTPError, httpx.InvalidURL) as error:
        reason = str(error) or type(error).__name__
    else:
        if response.is_success:
            return
        reason = f"status {response.status_code}"
    raise PeerError(
        f"{shown_url or url} did not accept the notification: {reason}. Check the URL and that "
        "server's log."
    )


def send_mail(settings: ScheduleSettings, mail: Mail) -> list[Rejection]:
    """Send an email, and return the recipients that were refused; the others have it. Blocks.

    Raises:
        VgdError: No recipient got it.
    """
    if settings.mail_relay is None:
        return send_by_smtp(settings, mail)
    from vgd_kernel.features.jobs.client import MAILING_S  # both bring an HTTP client
    from vgd_kernel.services.relay import ask_relay

    answer = ask_relay(settings.mail_relay.get_secret_value(), mail.to_json(), MAILING_S)
    return [Rejection(**each) for each in answer["rejections"]]
