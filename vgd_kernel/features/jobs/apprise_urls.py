"""Sends a notification to Slack, Teams, Discord, ntfy or another service of Apprise. Blocks.

An Apprise URL contains its token, so no error quotes any part of one except the scheme.
"""

import logging
import re
from typing import Any
from urllib.parse import parse_qsl, unquote

from vgd_kernel.model.errors import FlowError, PeerError
from vgd_kernel.toolkit.python.libraries import import_failure
from vgd_kernel.toolkit.security.guard import host_of
from vgd_kernel.toolkit.security.redaction import REDACTED, conceal

TIMEOUT_S = 120.0

MAX_CHARACTERS = 20_000
"""Limit for one notification. A service with a lower limit gets several messages."""

PREFIX = "notify:"
"""Marks the webhook URL of a service where a plain URL means a POST of the platform's own JSON."""

_RECEIVER = re.compile(
    r"notify:https?://|https://discord(app)?\.com/api/webhooks/|(?!https?:|mailto:)[a-z0-9]+://"
)

_LOCAL = frozenset(
    {"blink1", "cups", "dbus", "deltachat", "glib", "gnome", "macosx", "syslog", "windows"}
)
"""Plugins that use the machine's desktop, devices or programs."""

_FILE_OPTION = re.compile(r"template|profile|keyfile|subfile|pgp.*")

_EMAIL = re.compile(
    r".*mail.*|.*smtp.*|brevo|office365|postmark|resend|sendgrid|sendpulse|ses|sparkpost"
)

_FIXED_HOSTS = {
    "discord": ("discord.com",),
    "google_chat": ("chat.googleapis.com",),
    "pushover": ("api.pushover.net",),
    "telegram": ("api.telegram.org",),
}
_SELF_HOSTED = frozenset(
    {"custom_form", "custom_json", "custom_xml", "gotify", "mattermost", "ntfy"}
)


def is_apprise_receiver(to: str) -> bool:
    """Return whether the receiver of a job's notification or of an alert needs Apprise.

    >>> [is_apprise_receiver(to) for to in ("slack://T/B/x", "slack:https://a", "https://a")]
    [True, False, False]
    """
    return _RECEIVER.match(to) is not None


class Destination:
    """One Apprise URL.

    Attributes:
        name: Of the service, such as ``Slack``.
    """

    def __init__(self, url: str) -> None:
        """Parse a URL, without connecting.

        Raises:
            FlowError: Apprise is not installed, or the URL is invalid or not allowed.
        """
        try:
            from apprise import Apprise, AppriseAsset
        except ImportError as error:
            raise FlowError(
                f"This notification needs Apprise. {import_failure(error, 'notify')}"
            ) from None
        logging.getLogger("apprise").propagate = False  # its records quote parts of URLs
        self._url = url = url.strip().removeprefix(PREFIX)
        conceal(url)
        for option, _ in parse_qsl(url.partition("?")[2].replace(";", "&")):
            if _FILE_OPTION.fullmatch(option := unquote(option).strip().lower()):
                raise FlowError(f'The URL option "{option}" reads a file, which is not allowed.')
        asset = AppriseAsset(app_id="VisualGridDev", app_desc="VisualGridDev", async_mode=False)
        self._plugin: Any = Apprise.instantiate(url, asset=asset)
        if self._plugin is None:
            scheme = re.match(r"[a-z0-9]+://|", url)[0]  # type: ignore[index]  # always matches
            raise FlowError(
                f"{scheme}… is not a valid Apprise URL. Use a URL such as slack://A/B/C, "
                "discord://ID/TOKEN or ntfy://TOPIC, or the service's webhook URL."
            )
        self.name = str(self._plugin.service_name)
        self._kind = type(self._plugin).__module__.removeprefix("apprise.plugins.").split(".")[0]
        if self._kind in _LOCAL:
            raise FlowError(f"{self.name} is local to the machine. Use a network service.")
        self._plugin.redirects = False  # would lead past the sandbox's list of hosts
        self._plugin.optional = False  # would report a failure as a success
        if "overflow=" not in url:
            self._plugin.overflow_mode = type(self._plugin.overflow_mode)("split")

    def refuse_email(self) -> None:
        """Refuse a service that sends email, which would bypass a hub's rules for email.

        Raises:
            FlowError: It is one.
        """
        if _EMAIL.fullmatch(self._kind) or (self._kind == "ntfy" and self._plugin.email):
            raise FlowError(
                "On a hub, email must go through the hub's mail server. Use the send email node, "
                "or mailto:ADDRESS for a job."
            )

    def hosts(self) -> list[tuple[str, int]] | None:
        """Return every host and port that it connects to; None if they are not known."""
        plugin, kind = self._plugin, self._kind
        if kind == "slack":
            is_gov, is_bot = "gov" in plugin.mode, plugin.mode == "bot"
            domain = "slack-gov.com" if is_gov else "slack.com"
            return [(domain if is_bot else f"hooks.{domain}", 443)]
        if kind == "ntfy" and plugin.mode == "cloud":
            return [("ntfy.sh", 443)]
        if kind in _SELF_HOSTED or kind == "workflows":
            scheme = "https" if plugin.secure or kind == "workflows" else "http"
            return [host_of(f"{scheme}://{plugin.host}:{plugin.port or ''}")]
        return [(host, 443) for host in _FIXED_HOSTS[kind]] if kind in _FIXED_HOSTS else None

    def send(self, title: str, text: str, level: str = "info") -> None:
        """Send plain text; ``level`` is ``info``, ``success``, ``warning`` or ``failure``.

        Raises:
            FlowError: The text is too long.
            PeerError: The service did not accept it.
        """
        from apprise import Apprise

        if len(text) > MAX_CHARACTERS:
            raise FlowError(
                f"The notification has {len(text):,} characters, and the limit is "
                f"{MAX_CHARACTERS:,}. Send a summary instead."
            )
        result = Apprise([self._plugin]).notify(
            text, " ".join(title.split()), level, body_format="text", timeout=TIMEOUT_S
        )
        if not result:
            reasons = dict.fromkeys(entry.message.rstrip(".") for entry in result.logs())
            reason = self._without_tokens("; ".join(reasons))[:500] or "no response"
            raise PeerError(
                f"The {self.name} notification was not delivered: {reason}. Check the URL and "
                "the service's status."
            )

    def _without_tokens(self, text: str) -> str:
        parts = re.findall(r"[^/:@?&=#]{4,}", self._url.partition("://")[2])
        for part in sorted({*parts, *map(unquote, parts)}, key=len, reverse=True):
            text = re.sub(rf"(?<!\w){re.escape(part)}(?!\w)", REDACTED, text)
        return text
