"""Proxies the spaces' requests to the mail server, the job broker and Vault.

A space runs under a user's account, so that user can read everything in it. Instead of credentials,
it gets one URL per purpose, with a token for that space and purpose. A personal space is served
only while its owner may run jobs or deployments. The routes are outside the service's prefix, so
the hub's proxy does not expose them.
"""

import asyncio
import base64
import hashlib
import hmac
import logging
import math
import time
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import quote

from pydantic import BaseModel, Field, ValidationError
from tornado import web

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.hub.settings import HubSettings
from vgd_kernel.features.hub.spaces import SpaceHome, SpaceSettings, home_of
from vgd_kernel.features.hub.spaces.locks import SpaceLocks
from vgd_kernel.features.hub.spaces.permissions import GROUP
from vgd_kernel.features.hub.spaces.variables import relays_vault, vault_files, without_credentials
from vgd_kernel.features.hub.web_service.owners import RUNS, HubUser, Owners
from vgd_kernel.features.jobs.mail import MAX_BYTES, Mail, MailBody, Rejection, send_by_smtp
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.secrets.config import SecretSettings
from vgd_kernel.services.secrets.vault_api import VaultApi
from vgd_kernel.services.states.origin import name_of_state
from vgd_kernel.settings import Settings
from vgd_kernel.system.http import RateLimiter
from vgd_kernel.toolkit.security.confinement import listed

MAX_RECIPIENTS = 100
"""The limit per email, which every mail server accepts (RFC 5321, 4.5.3.1.8)."""

VAULT_READS_PER_MINUTE = 1200

_VARIABLES = {
    "mail": "VGD_MAIL_RELAY",
    "broker": "VGD_JOB_BROKER_RELAY",
    "vault": "VGD_VAULT_RELAY",
}

BodyT = TypeVar("BodyT", bound=BaseModel)

logger = logging.getLogger("vgd_server.hub.relay")  # logging configurations name it


@dataclass(frozen=True, slots=True)
class Grant:
    """The mail server, job broker and Vault that are configured for one space.

    Attributes:
        schedule: Names its mail server and its job broker.
        vault: The settings of its Vault; None if the service reads none for it.
        identity: Determines its session at the broker.
    """

    schedule: ScheduleSettings
    vault: SecretSettings | None
    identity: str

    def purposes(self) -> list[str]:
        """Return the relay purposes that are configured for the space."""
        schedule = self.schedule
        uses = {"mail": schedule.mail_server, "broker": schedule.job_broker, "vault": self.vault}
        return [purpose for purpose, target in uses.items() if target]


class Relay:
    """Holds the credentials, and authorizes each space's use of them."""

    def __init__(
        self,
        folder: Path,
        settings: Settings,
        variables: Mapping[str, str],
        owners: Owners,
        *,
        url: str,
        key: str,
    ) -> None:
        """Configure the relay.

        Args:
            variables: The environment for all spaces, before credentials are removed.
            owners: Provides users' permissions.
            url: The service's origin, as the spaces reach it.
            key: A secret from which the tokens are derived.
        """
        self._folder, self._settings, self._variables = folder, settings, variables
        self._hub = settings[HubSettings]
        self._owners = owners
        self._url, self._key = self._hub.hub_relay_url.rstrip("/") or url, key.encode()
        self._grants: dict[str, Grant] = {}
        self._vaults: dict[str, VaultApi] = {}
        self._users: dict[str, HubUser] = {}
        self._users_at_s = -math.inf
        self._refreshing = asyncio.Lock()
        self._turns: defaultdict[tuple[str, str], asyncio.Lock] = defaultdict(asyncio.Lock)
        self._recipients = RateLimiter(self._hub.hub_mails_per_hour, strict=True)
        self._vault_reads = RateLimiter(VAULT_READS_PER_MINUTE)

    def variables(self, space: str) -> tuple[dict[str, str], dict[str, str]]:
        """Return the variables of a space: those of the service, and its own. Blocks.

        Raises:
            PlatformError: A setting is invalid, or the space can have no folder.
        """
        home, own = self._home(space), self._hub.variables_of(space)
        visible = without_credentials({**self._variables, **own}, home.root if home else None)
        scheme, _, host = self._url.partition("://")
        addresses = {
            _VARIABLES[purpose]: f"{scheme}://vgd:{self._token(space, purpose)}@{host}"
            f"/relay/{quote(space, safe='')}/{purpose}"
            for purpose in self.grant(space).purposes()
        }
        shared = {name: value for name, value in visible.items() if name not in own}
        return shared, {name: visible[name] for name in own if name in visible} | addresses

    def grant(self, space: str) -> Grant:
        """Return what is configured for a space; blocks and raises as `variables` does."""
        if space not in self._grants:
            self._grants[space] = self._read_grant(space)
        return self._grants[space]

    def _read_grant(self, space: str) -> Grant:
        home, variables = self._home(space), {**self._variables, **self._hub.variables_of(space)}
        defaults = self._settings[ScheduleSettings]
        schedule = {
            name: variables.get(f"VGD_{name.upper()}", getattr(defaults, name)) or None
            for name in ("mail_server", "mail_sender", "mail_allow_plaintext", "job_broker")
        }
        vault = {
            name: variables.get(f"VGD_{name.upper()}") or None
            for name in SecretSettings.model_fields
            if name.startswith("vault_")
        }
        own = Settings().with_values({"schedule": schedule, "secrets": vault})
        is_relayed = relays_vault(variables, home.root if home else None)
        if is_relayed:
            _warn_of_readable(space, home, vault_files(variables))
        secrets = own.secrets if is_relayed else None
        return Grant(own[ScheduleSettings], secrets, _identity(space, home))

    def _home(self, space: str) -> SpaceHome | None:
        spaces = self._settings[SpaceSettings]
        return None if spaces.space_pod else home_of(space, spaces, self._folder)

    def _token(self, space: str, purpose: str) -> str:
        return hmac.new(self._key, f"relay/{purpose}/{space}".encode(), hashlib.sha256).hexdigest()

    async def admit(self, space: str, purpose: str, token: str) -> Grant:
        """Return a space's configuration; raise ``HTTPError`` if access is denied."""
        if not hmac.compare_digest(token.encode(), self._token(space, purpose).encode()):
            raise web.HTTPError(
                403,
                "The hub's service does not recognize this token. After the hub's tokens were "
                "rotated, replace the workers: vgd hub restart --workers",
            )
        if space in await asyncio.to_thread(SpaceLocks(self._folder).all):
            raise web.HTTPError(403, "The space %s is locked.", space)
        if not space.startswith(GROUP) and not RUNS & (await self._user(space)).permissions:
            raise web.HTTPError(
                403,
                "%s is not allowed to run jobs or deployments, so that space cannot use the hub's "
                "mail server, job broker or Vault. Ask the administrator for the runner role.",
                space,
            )
        return await asyncio.to_thread(self.grant, space)

    async def _user(self, name: str) -> HubUser:
        async with self._refreshing:
            is_stale = time.monotonic() - self._users_at_s > self._hub.hub_look_every_s
            if is_stale or not RUNS & self._users.get(name, HubUser()).permissions:
                await asyncio.sleep(self._users_at_s + 1 - time.monotonic())  # once a second
                self._users = await self._owners.users(self._hub.hub_roles, self._settings.rights)
                self._users_at_s = time.monotonic()
        if not self._users:
            raise web.HTTPError(
                503,
                "The hub did not report user roles. Its administrator can find the cause in the "
                "hub's log. The service needs VGD_HUB_ROLES, which configure() sets.",
            )
        return self._users.get(name, HubUser())

    async def send(self, grant: Grant, mail: Mail) -> list[Rejection]:
        """Send an email of a space, within the hub's limits.

        Raises:
            web.HTTPError: It exceeds them.
            VgdError: The mail server does not accept it.
        """
        recipients = mail.recipients()
        if len(recipients) > MAX_RECIPIENTS:
            raise web.HTTPError(400, "An email can have at most %d recipients.", MAX_RECIPIENTS)
        if sum(len(each.content) for each in mail.attachments) > MAX_BYTES:
            raise web.HTTPError(413, "Attachments are limited to %g MB in total.", MAX_BYTES / 1e6)
        patterns = listed(self._hub.hub_mail_recipients.lower())
        allowed, rejections = [], []
        for address in recipients:
            now = time.monotonic() / 60  # the limiter's minute is an hour here
            if not any(fnmatchcase(address.lower(), each) for each in patterns):
                why = f"this hub sends email only to {', '.join(patterns)} (hub_mail_recipients)"
                rejections.append(Rejection(address, 550, why))
            elif self._recipients.wait_s(mail.space, now):
                why = f"a space can send at most {self._hub.hub_mails_per_hour} emails per hour"
                rejections.append(Rejection(address, 451, f"{why} (hub_mails_per_hour)"))
            else:
                self._recipients.count(mail.space, now)
                allowed.append(address)
        if rejections:
            if not allowed:
                return rejections
            mail = mail.only(allowed)
        async with self._turns[mail.space, "mail"]:  # one space does not occupy all threads
            return rejections + await asyncio.to_thread(send_by_smtp, grant.schedule, mail)

    async def read_vault(self, space: str, grant: Grant, path: str) -> Mapping[str, Any]:
        """Return a secret that the space's ``VGD_VAULT_PATHS`` allows; raises as `send` does."""
        if grant.vault is None:
            raise web.HTTPError(404, "No Vault is configured for the space %s.", space)
        if self._vault_reads.wait_s(space, time.monotonic()):
            raise web.HTTPError(
                429, "A space can read at most %d secrets per minute.", VAULT_READS_PER_MINUTE
            )
        self._vault_reads.count(space, time.monotonic())
        async with self._turns[space, "vault"]:
            if space not in self._vaults:
                self._vaults[space] = VaultApi(grant.vault)
            return await asyncio.to_thread(self._vaults[space].read, path)


def _identity(space: str, home: SpaceHome | None) -> str:
    """Return a space's state folder, which identified it to the broker before the relay."""
    if home is None:
        return space
    if home.state:
        return str(Path(home.state).resolve())
    return f"{home.root}/.local/state/visualgriddev/servers/{name_of_state(home.root.resolve())}"


def _warn_of_readable(space: str, home: SpaceHome | None, files: list[Path]) -> None:
    if home is None or home.account is None or home.account.user == 0:
        return
    for file in filter(Path.exists, files):
        status = file.stat()
        if status.st_uid == home.account.user or status.st_mode & 0o044:
            logger.warning(
                "Space %s: users may be able to read %s. Only the service needs it, so make it "
                "owned by root with mode 600.", space, file,
            )  # fmt: skip


class RelayHandler(web.RequestHandler):
    """Base handler for requests from a space, with its token in basic authentication."""

    @property
    def relay(self) -> Relay:
        relay: Relay = self.settings["vgd_relay"]
        return relay

    async def admit(self, space: str, purpose: str) -> Grant:
        """See `Relay.admit`."""
        try:
            login = base64.b64decode(self.request.headers.get("Authorization", "")[len("Basic ") :])
        except ValueError:
            login = b""
        return await self.relay.admit(space, purpose, login.decode("latin-1").partition(":")[2])

    def body(self, model: type[BodyT]) -> BodyT:
        try:
            return model.model_validate_json(self.request.body)
        except ValidationError as error:
            first = error.errors()[0]
            field = ".".join(map(str, first["loc"])) or "the request"
            raise web.HTTPError(400, "Invalid %s: %s.", field, first["msg"]) from None

    def log_exception(self, kind: Any, error: Any, trace: Any) -> None:
        """Log stack traces of bugs only."""
        if not isinstance(error, VgdError):
            super().log_exception(kind, error, trace)

    def write_error(self, status_code: int, **kwargs: Any) -> None:
        error, message = (kwargs.get("exc_info") or (None, None))[1], self._reason
        if isinstance(error, web.HTTPError) and error.log_message:
            message = error.log_message % error.args
        elif isinstance(error, VgdError):
            self.set_status(502)
            message = str(error)
        self.finish({"message": message})


class MailHandler(RelayHandler):
    """``/relay/SPACE/mail``: the sender is the administrator's, and a header names the space."""

    async def post(self, space: str) -> None:
        """Send an email, and record it in the hub's audit log."""
        grant, body = await self.admit(space, "mail"), self.body(MailBody)
        mail = body.to_mail(space)
        rejections = await self.relay.send(grant, mail)
        if sent := mail.recipients().keys() - {each.address for each in rejections if each.code}:
            audit: AuditLog = self.settings["vgd_spaces"].audit
            change = {"kind": "email", "name": mail.subject[:200], "action": "sent"}
            after = {"to": ", ".join(sorted(sent))}
            audit.note(
                "sent an email", 200, who="vgd", space=space, change=change | {"after": after}
            )
        self.finish({"rejections": [asdict(each) for each in rejections]})


class _VaultBody(BaseModel):
    path: str = Field(max_length=1000)


class VaultHandler(RelayHandler):
    """``/relay/SPACE/vault``."""

    async def post(self, space: str) -> None:
        """Answer with the keys and values of a secret."""
        grant = await self.admit(space, "vault")
        self.finish({"data": await self.relay.read_vault(space, grant, self.body(_VaultBody).path)})
