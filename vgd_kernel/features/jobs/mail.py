"""Email messages and their delivery by SMTP. Every function blocks."""

from __future__ import annotations

import mimetypes
import re
import smtplib
import ssl
from base64 import b64encode
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from email import policy
from email.header import Header
from email.message import EmailMessage
from email.utils import formataddr, formatdate, getaddresses, parseaddr
from typing import Any, Literal
from urllib.parse import unquote, urlsplit
from uuid import uuid4

from pydantic import Base64Bytes, BaseModel, Field

from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.model.errors import FlowError, PeerError, PlatformError
from vgd_kernel.system.encodings import marked_encoding
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.net.tls import relax_x509_checks

TIMEOUT_S = 20.0
"""Timeout for the connection, and for each command."""

CONTENT_TIMEOUT_S = 600.0
"""Timeout for the upload, and again for its confirmation (RFC 5321, 4.5.3.2.6)."""

MAX_BYTES = 15_000_000
"""Limit for all attachments. Encoding adds a third, and many servers stop at 25 MB."""

MAX_CHARACTERS = 1_000_000
"""Limit for the body."""

_ADDRESS = re.compile(r'[^\s@<>,;"]+@[^\s@<>,;"]+')
_COMPRESSED = {"gzip": "application/gzip", "bzip2": "application/x-bzip2", "xz": "application/x-xz"}
_BINARY = "application/octet-stream"


@dataclass(frozen=True, slots=True)
class Attachment:
    """A file in an email; the suffix of its name determines its media type."""

    name: str
    content: bytes
    warnings: tuple[str, ...] = ()  # of its conversion


@dataclass(frozen=True, slots=True)
class Mail:
    """An email.

    Attributes:
        to: Addresses, separated by commas.
        subject: One line.
        space: The hub space that sends it, which a header names; empty outside a hub.
        is_html: The body is HTML.
        cc: Further addresses.
        bcc: Addresses that no header names.
        id: Its ``Message-ID`` up to the ``@``, by which mailboxes recognize copies; empty: random.
    """

    to: str
    subject: str
    text: str
    attachments: Sequence[Attachment] = ()
    space: str = ""
    is_html: bool = False
    cc: str = ""
    bcc: str = ""
    id: str = ""

    def recipients(self) -> dict[str, str]:
        """Return the display name of each address."""
        return _addresses(self.to) | _addresses(self.cc) | _addresses(self.bcc)

    def only(self, allowed: Sequence[str]) -> Mail:
        """Return the email for some of its recipients."""
        to, cc, bcc = (
            ", ".join(address for address in _addresses(text) if address in allowed)
            for text in (self.to, self.cc, self.bcc)
        )
        return replace(self, to=to, cc=cc, bcc=bcc)

    def check_size(self) -> None:
        """Raise `FlowError` if the email is too large."""
        if sum(len(each.content) for each in self.attachments) > MAX_BYTES:
            largest = max(self.attachments, key=lambda each: len(each.content))
            raise FlowError(
                f"The attachments exceed the limit of {MAX_BYTES / 1e6:g} MB, and {largest.name} "
                "is the largest. Attach less data, or send a link."
            )
        if len(self.text) > MAX_CHARACTERS:
            raise FlowError(
                f"The message exceeds the limit of {MAX_CHARACTERS:,} characters. Send it as an "
                "attachment."
            )

    def to_json(self) -> dict[str, Any]:
        files = [
            {"name": each.name, "content": b64encode(each.content).decode()}
            for each in self.attachments
        ]
        fields = ["to", "cc", "bcc", "subject", "text", "is_html"]
        if self.id:
            fields.append("id")
        return {name: getattr(self, name) for name in fields} | {"attachments": files}


class _File(BaseModel):
    name: str = Field(max_length=1000)
    content: Base64Bytes


class MailBody(BaseModel):
    """An email in a request to a server or to a hub's relay."""

    to: str = Field(max_length=30_000)
    cc: str = Field(default="", max_length=30_000)
    bcc: str = Field(default="", max_length=30_000)
    subject: str = Field(max_length=10_000)
    text: str = Field(max_length=MAX_CHARACTERS)
    is_html: bool = False
    attachments: list[_File] = Field(default=[], max_length=1000)
    id: str = Field(default="", pattern="^[0-9a-f]{0,64}$")

    def to_mail(self, space: str = "") -> Mail:
        """Return the email, as sent by a space."""
        files = [Attachment(each.name, each.content) for each in self.attachments]
        fields: dict[str, Any] = dict(self, attachments=files, space=space)
        return Mail(**fields)


@dataclass(frozen=True, slots=True)
class Rejection:
    """A recipient that the mail server refused, with the code and the text of its reply.

    The code is 0 if the server got the whole email and never replied.
    """

    address: str
    code: int
    reason: str

    @property
    def is_temporary(self) -> bool:
        """Whether a later attempt may succeed (RFC 5321, 4.2.1)."""
        return 400 <= self.code < 500

    def __str__(self) -> str:
        if not self.code:
            return f"The email to {self.address} may have been delivered: {self.reason}"
        return f"The mail server refused {self.address}: {self.code} {self.reason}"


def send_by_smtp(settings: ScheduleSettings, mail: Mail) -> list[Rejection]:
    """Hand an email to the mail server, and return the recipients that it refused.

    Raises:
        VgdError: No recipient got it.
    """
    if settings.mail_server is None:
        raise PlatformError(
            "No mail server is configured. Set VGD_MAIL_SERVER, for example to "
            "smtp://USER:PASSWORD@mail.plant.example:587."
        )
    if not mail.recipients():
        raise PlatformError(
            f"{mail.to!r} is not a list of email addresses. Separate them with commas."
        )
    try:
        server = urlsplit(settings.mail_server.get_secret_value())
        host, port = server.hostname or "localhost", server.port
    except ValueError:  # its text would quote a part of the password
        raise PlatformError(
            "VGD_MAIL_SERVER is not a valid URL. Percent-encode special characters in its password."
        ) from None
    is_tls = server.scheme == "smtps"
    return SmtpServer(
        host, port or (465 if is_tls else 587), "tls" if is_tls else "auto", settings.mail_sender,
        unquote(server.username or ""), unquote(server.password or ""),
        allows_plaintext=settings.mail_allow_plaintext,
        advice="Check VGD_MAIL_SERVER and the address.",
        plaintext_advice="Use smtps:// or STARTTLS, or set VGD_MAIL_ALLOW_PLAINTEXT=true.",
    ).send(mail)  # fmt: skip


class _Client(smtplib.SMTP):
    """An SMTP client that reports no failure once the server may have the email."""

    is_unconfirmed = _awaits_confirmation = False

    def send(self, s: Any) -> None:
        is_content = isinstance(s, bytes)  # commands are strings
        if self.sock:
            self.sock.settimeout(CONTENT_TIMEOUT_S if is_content else TIMEOUT_S)
        super().send(s)
        self._awaits_confirmation = is_content

    def getreply(self) -> tuple[int, bytes]:
        try:
            return super().getreply()
        except smtplib.SMTPServerDisconnected:
            if not self._awaits_confirmation:
                raise
            self.is_unconfirmed = True
            return 250, b""  # so that `sendmail` returns the recipients that were refused

    def __exit__(self, *_: object) -> None:
        with suppress(OSError):
            super().__exit__(None, None, None)


class _TlsClient(_Client, smtplib.SMTP_SSL):
    """The client for implicit TLS."""


@dataclass(frozen=True, slots=True)
class SmtpServer:
    """A mail server, and how to log in to it.

    Attributes:
        security: ``tls`` from the start, ``starttls`` or fail, ``auto`` for STARTTLS if the server
            offers it (unverified on loopback, where certificates are self-signed), or ``none``.
        allows_plaintext: The password may go to another machine without TLS.
        advice: Ends the error when the server fails.
        plaintext_advice: Ends the error when the password is withheld.
    """

    host: str
    port: int
    security: Literal["tls", "starttls", "auto", "none"]
    sender: str
    user: str = ""
    password: str = field(default="", repr=False)
    allows_plaintext: bool = False
    advice: str = ""
    plaintext_advice: str = ""

    def send(self, mail: Mail) -> list[Rejection]:
        """Send an email; see `send_by_smtp`."""
        recipients = list(mail.recipients())
        context = relax_x509_checks(ssl.create_default_context())
        if self.security == "auto" and is_loopback(self.host):  # which would accept no TLS too
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        try:
            with (
                _TlsClient(self.host, self.port, timeout=TIMEOUT_S, context=context)
                if self.security == "tls"
                else _Client(self.host, self.port, timeout=TIMEOUT_S)
            ) as client:
                self._log_in(client, context)
                refused = self._transfer(client, mail, recipients)
            if client.is_unconfirmed:
                silence = (0, b"the mail server received it, but did not confirm it")
                refused = {address: refused.get(address, silence) for address in recipients}
        except smtplib.SMTPRecipientsRefused as error:
            # after a 421 the server hangs up, and the recipients that it did not refuse get nothing
            unsent = (421, b"the server closed the connection")
            refused = {address: error.recipients.get(address, unsent) for address in recipients}
        except (OSError, ValueError) as error:
            reason = "its login is not ASCII" if isinstance(error, UnicodeError) else str(error)
            if isinstance(error, smtplib.SMTPResponseException):
                reason = f"{error.smtp_code} {_reply(error.smtp_error)}"
            raise PeerError(
                f"The mail server {self.host} did not accept the email: {reason.rstrip('.')}. "
                f"{self.advice}"
            ) from None
        return [Rejection(to, code, _reply(reply)) for to, (code, reply) in refused.items()]

    def _transfer(self, client: _Client, mail: Mail, to: list[str]) -> dict[str, tuple[int, bytes]]:
        client.ehlo_or_helo_if_needed()  # STARTTLS resets the extensions
        sender = parseaddr(self.sender)[1]
        is_utf8 = not "".join([sender, *to]).isascii()
        bits = "8bit" if client.has_extn("8bitmime") else "7bit"
        rules = policy.SMTP.clone(utf8=is_utf8, cte_type=bits)
        content = _message(self.sender, mail, rules).as_bytes()
        options = []
        if is_utf8:
            options.append("SMTPUTF8")
        if not content.isascii():
            options.append("BODY=8BITMIME")
        return client.sendmail(sender, to, content, options)

    def _log_in(self, client: smtplib.SMTP, context: ssl.SSLContext) -> None:
        client.ehlo_or_helo_if_needed()
        is_encrypted = self.security == "tls"
        if self.security == "starttls" or (self.security == "auto" and client.has_extn("starttls")):
            client.starttls(context=context)  # raises if the server does not offer it
            is_encrypted = True
        if not self.user:
            return
        if not (is_encrypted or is_loopback(self.host) or self.allows_plaintext):
            cause = "is used without" if self.security == "none" else "does not offer"
            raise PlatformError(
                f"The mail server {self.host} {cause} TLS, so the password was not sent. "
                f"{self.plaintext_advice}"
            )
        client.login(self.user, self.password)


def address_list(text: str) -> str:
    """Return addresses separated by commas; semicolons are accepted too.

    >>> address_list("ada@plant.example; Bo <bo@plant.example>;")
    'ada@plant.example, Bo <bo@plant.example>'

    Raises:
        FlowError: One of them is invalid, which `Mail` would skip.
    """
    text = text.replace(";", ",").strip(", \r\n")
    addresses = [address for _, address in getaddresses([text])]
    if not (text.isprintable() and addresses and all(map(_ADDRESS.fullmatch, addresses))):
        raise FlowError(
            f"{text[:200]!r} is not a list of email addresses. Separate addresses with commas."
        )
    return text


def _addresses(text: str) -> dict[str, str]:
    return {address: name for name, address in getaddresses([_one_line(text)]) if address}


def _message(sender: str, mail: Mail, rules: policy.EmailPolicy[Any]) -> EmailMessage:
    message, subject = EmailMessage(rules), _one_line(mail.subject)
    if "=?" in subject:  # the usual way would decode it as an encoded word, line breaks included
        message.set_raw("Subject", Header(subject, "utf-8", header_name="Subject").encode())
    else:
        message["Subject"] = subject
    message["From"] = _literal(sender)
    for header, text in (("To", mail.to), ("Cc", mail.cc)):
        if addresses := _addresses(text):
            message[header] = ", ".join(
                formataddr((_literal(name), address)) if address.isascii() else address
                for address, name in addresses.items()
            )
    message["Date"] = formatdate(localtime=True)
    message["Message-ID"] = f"<{mail.id or uuid4().hex}@{parseaddr(sender)[1].rpartition('@')[2]}>"
    message["Auto-Submitted"] = "auto-generated"  # RFC 3834: no vacation responder answers
    if mail.space:
        message["X-VGD-Space"] = mail.space
    message.set_content(mail.text, subtype="html" if mail.is_html else "plain")
    for each in mail.attachments:
        _attach(message, _literal(each.name), each.content)
    return message


def _attach(message: EmailMessage, name: str, content: bytes) -> None:
    kind, compression = mimetypes.guess_type(name)
    kind = _COMPRESSED.get(compression, _BINARY) if compression else kind or _BINARY
    if kind == "message/rfc822":  # it must not be encoded (RFC 2046, 5.2.1), so SMTP's limits apply
        lines, bits = content.splitlines(), "7bit" if content.isascii() else "8bit"
        fits = bits in ("7bit", message.policy.cte_type) and b"\0" not in content
        if fits and all(len(line) <= 998 for line in lines):
            message.add_attachment(b"", "message", "rfc822", cte=bits, filename=name)
            text = b"\r\n".join([*lines, b""]).decode("ascii", "surrogateescape")
            [*message.iter_parts()][-1].set_payload(_Verbatim(text))
            return
    maintype, subtype = (_BINARY if kind.startswith(("message", "multipart")) else kind).split("/")
    params = {}
    if maintype == "text":
        with suppress(UnicodeError):  # any other charset would be a guess
            content.decode(codec := marked_encoding(content) or "utf-8")
            params = {"charset": codec.removesuffix("-sig")}
    message.add_attachment(content, maintype, subtype, filename=name, params=params)


class _Verbatim(str):
    """An attached email, whose 8-bit bytes the standard library would refuse to write."""

    def encode(self, encoding: str = "ascii", errors: str = "") -> bytes:
        return super().encode(encoding, "surrogateescape")


def _reply(reply: bytes | str) -> str:
    return _one_line(reply.decode(errors="replace") if isinstance(reply, bytes) else reply)[:300]


def _literal(text: str) -> str:
    """Return one line that no parser takes for an encoded word (RFC 2047)."""
    return _one_line(text).replace("=?", "= ?")


def _one_line(text: str) -> str:
    """Remove line breaks, which would start another header."""
    return " ".join(text.split())
