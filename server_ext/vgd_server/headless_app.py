"""A minimal Jupyter server with only this extension, which exits with its parent process.

Also has `LocalUsers`, a username and password login for any Jupyter server without a JupyterHub.
"""

import asyncio
import base64
import binascii
import contextlib
import gc
import getpass
import hashlib
import json
import logging
import secrets
import socket
import sys
import threading
from typing import Any

from jupyter_server import version_info
from jupyter_server.auth import IdentityProvider, User
from jupyter_server.log import log_request
from jupyter_server.serverapp import ServerApp
from traitlets.config import Config

from vgd_kernel.services.headless import HeadlessConfig
from vgd_kernel.services.rights import LocalUser
from vgd_kernel.services.rights.passwords import password_matches
from vgd_kernel.services.server_discovery import PRIVATE
from vgd_kernel.services.telemetry.logs import fields_of
from vgd_kernel.system.http import LOOPBACK
from vgd_kernel.system.selector import wait_for_end_of_input
from vgd_server.people import has_token

REFUSED = 400
"""The lowest HTTP status that counts as a failed request."""

_WITHOUT_METRICS = {"record_prometheus_metrics": False} if version_info >= (2, 16) else {}


class LocalUsers(IdentityProvider):  # type: ignore[misc]  # jupyter_server has no types here
    """Username and password authentication for servers without a JupyterHub.

    A Jupyter identity provider with local user accounts.

    Any Jupyter server can use it as ``ServerApp.identity_provider_class``.

    Clients use HTTP Basic authentication (RFC 7617). The server's token still works, and identifies
    the account that runs it. Names, password hashes and roles are in ``[[rights.users]]`` in
    ``vgd.toml``.
    """

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._salt = secrets.token_bytes(16)
        self._known: set[bytes] = set()  # verified logins, because bcrypt is slow
        self._owner = User(username=getpass.getuser())

    async def get_user(self, handler: Any) -> User | None:
        """Return the user who sent a request, or None if they are unknown."""
        login = _basic(handler.request.headers.get("Authorization", ""))
        if login is None:
            if has_token(self, handler):
                handler._token_authenticated = True
                return self._owner
            result = super().get_user(handler)
            return await result if asyncio.iscoroutine(result) else result
        name, password = login
        users: tuple[LocalUser, ...] = handler.settings["vgd_settings"]().rights.users
        user = next((user for user in users if user.username == name), None)
        if user is None or not await self._matches(user, password):
            return None
        handler._token_authenticated = True  # no cookie was used, so no page can have forged it
        return User(username=name)

    async def _matches(self, user: LocalUser, password: str) -> bool:
        hashed = user.password.get_secret_value()
        text = "\0".join((user.username, hashed, password)).encode()
        digest = hashlib.sha256(self._salt + text).digest()
        if digest not in self._known:
            if not await asyncio.to_thread(password_matches, password, hashed):
                return False
            self._known.add(digest)
        return True


def _basic(header: str) -> tuple[str, str] | None:
    """Return name and password of an ``Authorization`` header, None when it has none."""
    scheme, _, text = header.partition(" ")
    if scheme.lower() != "basic":
        return None
    try:
        name, _, password = base64.b64decode(text, validate=True).decode().partition(":")
    except binascii.Error, UnicodeDecodeError:
        return None
    return name, password


class ParentLogHandler(logging.Handler):
    """Sends log records to the parent; see `vgd_kernel.services.headless.HeadlessServer`."""

    def filter(self, record: logging.LogRecord) -> bool:
        """Drop Jupyter's request log, and its own messages below warning level."""
        if record.funcName == log_request.__name__:  # the client gets the reason
            return False
        return record.levelno >= logging.WARNING or record.name.startswith("vgd_")

    def emit(self, record: logging.LogRecord) -> None:
        fields = {"logger": record.name, "level": record.levelno, "text": self.format(record)}
        # The parent may be gone, and an error here would abort the shutdown that follows.
        with contextlib.suppress(OSError):
            sys.stdout.write(json.dumps(fields | dict(fields_of(record))) + "\n")
            sys.stdout.flush()


class HeadlessApp(ServerApp):  # type: ignore[misc]  # jupyter_server has no types here
    """A Jupyter server with our extension and nothing else; no configuration files are read."""

    private = False
    """Whether its state is deleted when the parent process exits."""

    def server_info(self) -> dict[str, Any]:
        """Return the server's discovery record, which this user's other processes read."""
        info: dict[str, Any] = super().server_info()
        return {**info, PRIVATE: True} if self.private else info

    def load_config_file(self, suppress_errors: bool = True) -> None:
        """Read no file: the user's configuration is for servers that the user starts."""

    def find_server_extensions(self) -> None:
        """Look for no further extensions."""

    async def _post_start(self) -> None:
        try:
            for extension in self.extension_manager.extension_apps["vgd_server"]:
                await extension._start_jupyter_server_extension(self)
        except Exception:  # Jupyter would continue, and the owner would announce its address
            self.log.exception("The server extension failed to start.")
            self.stop()
        else:
            self.announce()

    def announce(self) -> None:
        """Send the URL to the parent process, and stop when that process exits."""
        gc.freeze()
        gc.set_threshold(10_000)  # each round of metrics replaces thousands of objects
        gc.enable()
        with contextlib.suppress(OSError):  # the parent has exited during the start
            sys.stdout.write(json.dumps({"url": self.connection_url}) + "\n")
            sys.stdout.flush()
        loop = asyncio.get_running_loop()
        threading.Thread(target=self._end_with_owner, args=(loop,), daemon=True).start()

    def _end_with_owner(self, loop: asyncio.AbstractEventLoop) -> None:
        wait_for_end_of_input()
        loop.call_soon_threadsafe(self.stop)


def log_refusal(handler: Any) -> None:
    """Log only failed requests. Logging the others would add a tenth to their time."""
    if handler.get_status() >= REFUSED:
        log_request(handler, **_WITHOUT_METRICS)


def configure(order: HeadlessConfig, state: str) -> Config:
    """Return the server's configuration for a `HeadlessConfig`, with a folder for the state."""
    config = Config()
    config.ServerApp.ip = order.host
    config.ServerApp.port = order.port or free_port()
    config.ServerApp.identity_provider_class = LocalUsers
    config.ServerApp.root_dir = order.root
    config.ServerApp.open_browser = False
    config.ServerApp.allow_root = True
    config.ServerApp.jpserver_extensions = {"vgd_server": True}
    config.ServerApp.reraise_server_extension_failures = True
    config.ServerApp.log_level = "WARN"
    if order.tells:
        config.ServerApp.logging_config = {
            "handlers": {
                "owner": {"class": f"{__name__}.{ParentLogHandler.__name__}", "level": "INFO"}
            },
            "loggers": {HeadlessApp.__name__: {"handlers": ["console", "owner"]}},
        }
    config.ServerApp.tornado_settings = {"log_function": log_refusal}
    config.VGDServerApp.state_dir = state
    config.VGDServerApp.waits_for_jobs = order.job_wait_s is not None
    config.LocalUsers.token = order.token
    return config


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind((LOOPBACK, 0))
        return int(probe.getsockname()[1])
