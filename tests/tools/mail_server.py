"""A real SMTP server on loopback that keeps what it gets."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from email import message_from_bytes, policy
from typing import Any

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from ports import free_port

PASSWORD = "marker-mail-password"


class Mailbox:
    """What the server has received.

    Attributes:
        url: For ``VGD_MAIL_SERVER``.
        port: Where it listens.
        mails: The envelope's recipients and the message, of each email.
        envelopes: Each email's bytes and ``MAIL`` options.
        delay_s: How long the server takes to confirm an email that it has stored.
        logins: The passwords that were sent.
        replies: For an address, the replies to its next ``RCPT`` commands; then it is accepted.
    """

    def __init__(self, port: int) -> None:
        """Start empty."""
        self.port = port
        self.url = f"smtp://reports:{PASSWORD}@127.0.0.1:{port}"
        self.mails: list[tuple[list[str], Any]] = []
        self.envelopes: list[Any] = []
        self.delay_s = 0.0
        self.logins: list[str] = []
        self.replies: dict[str, list[str]] = {}

    def authenticate(self, *arguments: Any) -> AuthResult:
        """Check a login."""
        self.logins.append(arguments[-1].password.decode())
        return AuthResult(success=self.logins[-1] == PASSWORD, handled=False)

    async def handle_RCPT(self, _: Any, __: Any, envelope: Any, address: str, ___: Any) -> str:  # noqa: N802 - aiosmtpd's name
        """Accept or refuse a recipient."""
        if replies := self.replies.get(address):
            return replies.pop(0)
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _: Any, __: Any, envelope: Any) -> str:  # noqa: N802 - aiosmtpd's name
        """Keep an email."""
        message = message_from_bytes(envelope.original_content, policy=policy.default)
        self.mails.append((envelope.rcpt_tos, message))
        self.envelopes.append(envelope)
        await asyncio.sleep(self.delay_s)
        return "250 OK"


@contextmanager
def mail_server(**tls: Any) -> Iterator[Mailbox]:
    """Run the server; ``tls_context`` enables STARTTLS, and ``ssl_context`` implicit TLS."""
    mailbox = Mailbox(port := free_port())
    server = Controller(
        mailbox, "127.0.0.1", port, server_hostname="mail.test", ready_timeout=60,
        authenticator=mailbox.authenticate, auth_require_tls=False, **tls,
    )  # fmt: skip
    server.start()
    try:
        yield mailbox
    finally:
        server.stop()


__all__ = ("PASSWORD", "Mailbox", "mail_server")
