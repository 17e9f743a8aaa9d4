"""Sends an email: by SMTP, or in a space of a hub through the hub's service. Everything blocks."""

from __future__ import annotations

import mimetypes
import smtplib
import ssl
from base64 import b64encode
from collections.abc import Sequence
from dataclasses import dataclass
from email.message import EmailMessage
from email.utils import formataddr, formatdate, getaddresses, make_msgid
from urllib.parse import unquote, urlsplit

from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.model.errors import PeerError, PlatformError
from vgd_kernel.model.tls import as_usual
from vgd_kernel.system.http import is_loopback

TIMEOUT_S = 20.0
"""Longest silence of a mail server."""


@dataclass(frozen=True, slots=True)
class Attachment:
    """A file in an email; the suffix of its name determines its media type."""

    name: str
    content: bytes


@dataclass(frozen=True, slots=True)
class Mail:
    """An email.

    Attributes:
        to: Addresses, separated by commas.
        subject: One line.
        text: The body.
        attachments: Its files.
        space: The hub space that sends it, which a header names; empty outside a hub.
    """

    to: str
    subject: str
    text: str
    attachments: Sequence[Attachment] = ()
    space: str = ""

    def recipients(self) -> dict[str, str]:
        """Return the display name of each address."""
        return {address: name for name, address in getaddresses([_one_line(self.to)]) if address}


@dataclass(frozen=True, slots=True)
class Rejection:
    """A recipient that the mail server refused, with the code and the text of its reply."""

    address: str
    code: int
    reason: str

    @property
    def is_temporary(self) -> bool:
        """Whether a later attempt may succeed (RFC 5321, 4.2.1)."""
        return 400 <= self.code < 500

    def __str__(self) -> str:
        """Return it as a sentence."""
        return f"The mail server refused {self.address}: {self.code} {self.reason}"


def send_mail(settings: ScheduleSettings, mail: Mail) -> list[Rejection]:
    """Send an email, and return the recipients that were refused; the others have it.

    Raises:
        VgdError: Nobody has it.
    """
    if settings.mail_relay is None:
        return send_by_smtp(settings, mail)
    from vgd_kernel.services.relay import ask_relay  # brings an HTTP client

    files = [
        {"name": each.name, "content": b64encode(each.content).decode()}
        for each in mail.attachments
    ]
    body = {"to": mail.to, "subject": mail.subject, "text": mail.text, "attachments": files}
    answer = ask_relay(settings.mail_relay.get_secret_value(), body)
    return [Rejection(**each) for each in answer["rejections"]]


def send_by_smtp(settings: ScheduleSettings, mail: Mail) -> list[Rejection]:
    """Hand an email to the mail server; see `send_mail`."""
    if settings.mail_server is None:
        raise PlatformError(
            "No mail server is configured. Set VGD_MAIL_SERVER, as in "
            "smtp://USER:PASSWORD@mail.plant.example:587."
        )
    if not (recipients := list(mail.recipients())):
        raise PlatformError(
            f"{mail.to!r} is not a list of email addresses. Separate them by commas."
        )
    try:
        server = urlsplit(settings.mail_server.get_secret_value())
        host, port = server.hostname or "localhost", server.port
    except ValueError:  # its text would quote a part of the password
        raise PlatformError(
            "VGD_MAIL_SERVER is not a valid URL. Percent-encode special characters in its password."
        ) from None
    context = as_usual(ssl.create_default_context())
    is_encrypted = server.scheme == "smtps"
    try:
        message = _message(settings.mail_sender, mail)
        with (
            smtplib.SMTP_SSL(host, port or 465, timeout=TIMEOUT_S, context=context)
            if is_encrypted
            else smtplib.SMTP(host, port or 587, timeout=TIMEOUT_S)
        ) as client:
            client.ehlo_or_helo_if_needed()
            if not is_encrypted and client.has_extn("starttls"):
                client.starttls(context=context)
                is_encrypted = True
            if server.username:
                if not (is_encrypted or is_loopback(host) or settings.mail_allow_plaintext):
                    raise PlatformError(
                        f"The mail server {host} does not offer TLS, so the password was not sent. "
                        "Use smtps:// or STARTTLS, or set VGD_MAIL_ALLOW_PLAINTEXT=true."
                    )
                client.login(unquote(server.username), unquote(server.password or ""))
            refused = client.send_message(message, to_addrs=recipients)
    except smtplib.SMTPRecipientsRefused as error:
        # after a 421 the server hangs up, and the recipients that it did not refuse get nothing
        unsent = (421, b"the server closed the connection")
        refused = {address: error.recipients.get(address, unsent) for address in recipients}
    except (OSError, ValueError) as error:
        reason = "its login is not ASCII" if isinstance(error, UnicodeError) else error
        raise PeerError(
            f"The mail server {host} did not accept the email: {reason}. Check VGD_MAIL_SERVER "
            "and the address."
        ) from None
    return [
        Rejection(address, code, _one_line(reply.decode(errors="replace"))[:300])
        for address, (code, reply) in refused.items()
    ]


def _message(sender: str, mail: Mail) -> EmailMessage:
    message = EmailMessage()
    message["Subject"], message["From"] = _one_line(mail.subject), sender
    message["To"] = ", ".join(
        formataddr((name, address)) if address.isascii() else address
        for address, name in mail.recipients().items()
    )
    message["Date"] = formatdate(localtime=True)
    message["Message-ID"] = make_msgid(domain=sender.rpartition("@")[2])
    message["Auto-Submitted"] = "auto-generated"  # RFC 3834: no vacation responder answers
    if mail.space:
        message["X-VGD-Space"] = mail.space
    message.set_content(mail.text)
    for each in mail.attachments:
        kind = mimetypes.guess_type(each.name)[0] or "application/octet-stream"
        maintype, subtype = kind.split("/")
        message.add_attachment(
            each.content, maintype=maintype, subtype=subtype, filename=_one_line(each.name)
        )
    return message


def _one_line(text: str) -> str:
    """Remove line breaks, which would start another header."""
    return " ".join(text.split())


__all__ = ("Attachment", "Mail", "Rejection", "send_by_smtp", "send_mail")
