"""Parses the address of an outgoing call, which has the same form in every protocol.

    https://api.example.com/orders       an HTTP request
    mqtt://broker/sensors/door?qos=1     a message to a topic
    mcp://tools.example.com/mcp#search   a tool; also #resource:URI and #prompt:NAME
    a2a://agents.example.com/travel      an agent, by its base URL or that of its card

``mcp`` and ``a2a`` use HTTPS, or HTTP for localhost; ``mcp+http://`` and ``a2a+https://`` choose
explicitly. Any other scheme names a protocol that a package provides.
"""

import re
from dataclasses import dataclass
from urllib.parse import urlsplit

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.security.guard import hosts_named

MAX_LENGTH = 8192
"""Maximum characters of an address; web servers accept no longer request line."""

_OVER_HTTP = ("mcp", "a2a")
_PROTOCOLS = {"https": "http", "mqtts": "mqtt"}
_PORTS = {"http": 80, "https": 443, "mqtt": 1883, "mqtts": 8883}
_EXAMPLES = {
    "": "https://HOST/PATH, mqtt://HOST/TOPIC, mcp://HOST/PATH#TOOL or a2a://HOST",
    "a2a": "https://HOST/PATH",
    "mcp": "https://HOST/mcp. To start a server from a command, enter it under Command instead "
    "(in Python, command=)",
}
_SCHEME = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*)://")


class AddressError(FlowError):
    """The string is not a valid address."""

    code = "EADDRESS"


@dataclass(frozen=True, slots=True)
class Address:
    """The parsed address of an outgoing call.

    Attributes:
        protocol: ``http``, ``mqtt``, ``mcp``, ``a2a``, or a protocol from a package.
        url: The URL without its fragment.
        operation: The fragment, which names the operation to call.
    """

    protocol: str
    url: str
    operation: str = ""

    @classmethod
    def parse(cls, text: str, *, protocol: str = "") -> Address:
        """Parse an address; a plain ``http(s)://`` one is assigned to ``protocol``, if given.

        Raises:
            AddressError: It is invalid.
        """
        text = text.strip()
        scheme = _SCHEME.match(text)
        if len(text) > MAX_LENGTH or not text.isprintable():
            raise AddressError(
                f"Invalid address {text!r:.100}; expected a single line of at most {MAX_LENGTH} "
                "characters."
            )
        if scheme is None:
            raise AddressError(
                f"Invalid address {text!r:.100}; expected a URL such as {_EXAMPLES[protocol]}."
            )
        rest, _, operation = text[scheme.end() :].partition("#")
        name, _, carrier = scheme[1].lower().partition("+")
        try:
            parts = urlsplit(f"//{rest}")
            host, _ = parts.hostname, parts.port
        except ValueError as error:
            raise AddressError(f"{text!r:.100}: {error}; expected HOST or HOST:PORT.") from None
        if "@" in parts.netloc:
            raise AddressError(
                "The address contains a username or password, which would be logged. Enter them "
                "under Authentication instead."
            )
        if not host:
            raise AddressError(f"The address {text!r:.100} has no host after //.")
        if protocol and name in ("http", "https"):
            name, carrier = protocol, name
        if name in _OVER_HTTP:
            carrier = carrier or ("http" if is_loopback(host) else "https")
        if (protocol and name != protocol) or (name in _OVER_HTTP and carrier[:4] != "http"):
            raise AddressError(f"The address starts with {scheme[0]}; expected http(s)://.")
        return cls(_PROTOCOLS.get(name, name), f"{carrier or name}://{rest}", operation)

    def join(self, text: str) -> Address:
        """Resolve ``PATH`` or ``#OPERATION`` against this address; absolute ones are kept.

        Raises:
            AddressError: It is no address.
        """
        text = text.strip()
        if not text or _SCHEME.match(text):
            return Address.parse(text) if text else self
        base = str(Address(self.protocol, self.url))
        return Address.parse(base + text if text[0] in "#?" else _below(base, text))

    @property
    def origin(self) -> str:
        """The scheme, host and port, to which credentials are scoped."""
        parts = urlsplit(self.url)
        host, port = parts.hostname or "", parts.port or _PORTS.get(parts.scheme)
        host = f"[{host}]" if ":" in host else host
        return f"{parts.scheme}://{host}" + (f":{port}" if port else "")

    @property
    def is_local(self) -> bool:
        """Whether it names this machine's loopback."""
        return is_loopback(urlsplit(self.url).hostname or "")

    @property
    def place(self) -> tuple[str, str]:
        """The scope of one connection: an MCP server or agent, otherwise an origin."""
        return self.protocol, self.url if self.protocol in _OVER_HTTP else self.origin

    def __str__(self) -> str:
        scheme = self.url.partition(":")[0]
        prefix = "" if _PROTOCOLS.get(scheme, scheme) == self.protocol else f"{self.protocol}+"
        return prefix + self.url + (f"#{self.operation}" if self.operation else "")


def _below(base: str, path: str) -> str:
    place, _, query = base.partition("?")
    joined = f"{place.rstrip('/')}/{path.lstrip('/')}"
    return f"{joined}{'&' if '?' in path else '?'}{query}" if query else joined


def address_hosts(text: str, protocol: str = "") -> list[tuple[str, int]]:
    """Return the host of an address, for `Node.reach`; none if the text is not a whole address."""
    try:
        return hosts_named(Address.parse(text, protocol=protocol).url)
    except AddressError:
        return []
