"""Delivers a letter: to the log, a webhook, a chat's hook, a mailbox, or a deployed flow."""

from __future__ import annotations

import asyncio
import html
import logging
import mimetypes
import smtplib
import ssl
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from email.message import EmailMessage
from email.utils import formatdate, make_msgid
from typing import Any
from urllib.parse import unquote, urlsplit

from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.model.errors import PeerError, PlatformError, VgdError
from vgd_kernel.model.tls import as_usual

WAITS_S = (0.0, 10.0, 60.0, 600.0, 3600.0)
"""Seconds before each try; then the log alone is told."""

TIMEOUT_S = 20.0
"""Longest silence of a web server or mail server."""

SendToFlow = Callable[[str, str, dict[str, Any]], Awaitable[object]]
"""Hands a message to a node of a deployment: its name, the node's id or name, the message."""

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Attachment:
    """A file in a mail.

    Attributes:
        name: Its ending says what it is.
        content: All of it.
    """

    name: str
    content: bytes


@dataclass(frozen=True, slots=True)
class Letter:
    """What somebody is to be told.

    Attributes:
        to: ``log``, ``mailto:ADDRESS``, ``flow:DEPLOYMENT/NODE``, a web address that gets ``body``,
            or ``slack:`` and the address of a hook that gets ``text`` alone.
        subject: One line.
        text: The whole, for people.
        topic: Of the message to a flow.
        body: JSON object for web servers and flows.
        level: In the log.
        shown_to: How errors name a web address that is a secret.
        attachments: Only mails carry them.
    """

    to: str
    subject: str
    text: str
    topic: str
    body: dict[str, Any]
    level: int = logging.INFO
    shown_to: str = ""
    attachments: Sequence[Attachment] = ()


class Courier:
    """Delivers letters, and tries again when that fails."""

    def __init__(
        self, settings: ScheduleSettings, send: SendToFlow, *, waits_s: Sequence[float] = WAITS_S
    ) -> None:
        """Take the settings that name the mail server, and what hands a message to a flow."""
        self._settings = settings
        self._send = send
        self._waits_s = waits_s

    async def deliver(self, letter: Letter, failed: Callable[[str], None] | None = None) -> bool:
        """Deliver a letter; False when no try is left. ``failed`` hears the reason of each try."""
        for wait_s in self._waits_s:
            await asyncio.sleep(wait_s)
            try:
                await self._try(letter)
            except VgdError as error:
                reason = str(error)
                if failed is not None:
                    failed(reason)
            else:
                return True
        to = letter.shown_to or letter.to
        logger.error("%s, and %s was not told: %s", letter.subject, to, reason)
        return False

    async def _try(self, letter: Letter) -> None:
        kind, _, rest = letter.to.partition(":")
        match kind:
            case "log":
                lines = [line.rstrip(".") for line in letter.text.splitlines() if line]
                logger.log(letter.level, "%s", "; ".join(lines))
            case "flow":
                name, _, node = rest.partition("/")
                await self._send(name, node, {"topic": letter.topic, "payload": letter.body})
            case "mailto":
                await asyncio.to_thread(self._mail, rest, letter)
            case "slack":  # unescaped, a node named <!channel> would call everybody
                await _post(rest, {"text": html.escape(letter.text, quote=False)}, letter.shown_to)
            case _:
                await _post(letter.to, letter.body, letter.shown_to)

    def _mail(self, address: str, letter: Letter) -> None:
        """Send a mail.

        Raises:
            PlatformError: No mail server is set.
            PeerError: It does not answer, or refuses.
        """
        if self._settings.mail_server is None:
            raise PlatformError(
                "no mail server is set; expected one for e-mails. Set VGD_MAIL_SERVER, "
                "as in smtp://USER:PASSWORD@mail.plant.example:587."
            )
        server = urlsplit(self._settings.mail_server.get_secret_value())
        mail = EmailMessage()
        sender = self._settings.mail_sender
        # a name with a line break would make a header of what follows it
        mail["Subject"] = " ".join(letter.subject.split())
        mail["From"], mail["To"] = sender, " ".join(unquote(address).split())
        mail["Date"] = formatdate(localtime=True)
        mail["Message-ID"] = make_msgid(domain=sender.rpartition("@")[2])
        mail["Auto-Submitted"] = "auto-generated"  # RFC 3834: nobody's holiday note answers
        mail.set_content(letter.text)
        for each in letter.attachments:
            kind = mimetypes.guess_type(each.name)[0] or "application/octet-stream"
            maintype, subtype = kind.split("/")
            name = " ".join(each.name.split())
            mail.add_attachment(each.content, maintype=maintype, subtype=subtype, filename=name)
        context = as_usual(ssl.create_default_context())
        host = server.hostname or "localhost"
        try:
            with (
                smtplib.SMTP_SSL(host, server.port or 465, timeout=TIMEOUT_S, context=context)
                if server.scheme == "smtps"
                else smtplib.SMTP(host, server.port or 587, timeout=TIMEOUT_S)
            ) as client:
                client.ehlo_or_helo_if_needed()
                if server.scheme != "smtps" and client.has_extn("starttls"):
                    client.starttls(context=context)
                if server.username:
                    client.login(unquote(server.username), unquote(server.password or ""))
                client.send_message(mail)
        except (OSError, smtplib.SMTPException) as error:
            raise PeerError(
                f"the mail server {host} did not accept the e-mail: {error}; expected it to. "
                "Correct VGD_MAIL_SERVER or the address."
            ) from None


async def _post(url: str, body: dict[str, Any], shown_url: str) -> None:
    """Send a JSON object to a web address.

    Raises:
        PeerError: It does not answer, or refuses.
    """
    import httpx

    try:
        async with httpx.AsyncClient(timeout=TIMEOUT_S) as client:
            answer = await client.post(url, json=body)
    except (httpx.HTTPError, httpx.InvalidURL) as error:
        seen = str(error) or type(error).__name__
    else:
        if answer.is_success:
            return
        seen = f"status {answer.status_code}"
    raise PeerError(
        f"{shown_url or url} did not accept the notification: {seen}; expected status 200. Correct "
        "the address, or see the log of that server."
    )


__all__ = ("TIMEOUT_S", "WAITS_S", "Attachment", "Courier", "Letter", "SendToFlow")
