"""Protocol-independent types for outgoing calls: targets, calls, replies and errors.

Each protocol implements `Connection`. The router (`agents.router`) adds what all protocols share:
credentials, timeouts, retries, a circuit breaker, tracing and dead letters.
A package adds a protocol with an entry point that names a `Connect`::

    [project.entry-points."vgd.protocols"]
    amqp = "my_package:AmqpConnection"        # serves amqp://…
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from vgd_kernel.features.agents.addresses import Address
from vgd_kernel.model.errors import CallError
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.runtime.circuits import BreakerPolicy
from vgd_kernel.toolkit.security.redaction import redact

MEGABYTE = 1024 * 1024

Outcome = Literal["unsent", "unknown", "refused"]
"""The effect of a failed call. ``unsent``: the target did nothing and may recover. ``unknown``: it
may have done the work. ``refused``: it responded, and a retry would get the same response."""


class CallFailedError(CallError):
    """A call that gave no result.

    Attributes:
        code: For programs: ``ETIMEDOUT``, ``ECONNREFUSED``, ``ECONNRESET``, ``ECIRCUITOPEN``,
            ``EAUTH``, ``ETOOLARGE``, ``ESTATUS``, ``EPROTO``, ``ESCHEMA``, ``ETOOL``, ``ECARD``, ….
        outcome: Decides whether it is tried again.
        retry_after_s: How long the target asked to be left alone.
        cause: What a catch node finds in ``msg.error.cause``; the router adds the attempts.
    """

    def __init__(
        self, text: str, code: str, outcome: Outcome = "refused", retry_after_s: float = 0.0
    ) -> None:
        super().__init__(redact(text))
        self.code = code
        self.outcome = outcome
        self.retry_after_s = retry_after_s
        self.cause: dict[str, Any] = {}

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (str(self), self.code), self.__dict__


@dataclass(frozen=True, slots=True)
class Login:
    """The credentials for a target.

    Attributes:
        kind: ``token`` (bearer), ``key`` (in a header), ``password``, ``client`` (OAuth client
            credentials), ``person`` (OAuth with a sign-in; MCP only), or ``none``.
        name: The user, the header of a key, or the OAuth client id.
        secret: The token, key, password or client secret.
        url: OAuth: the token endpoint (``client``) or the issuer (``person``).
        scopes: OAuth scopes, separated by spaces.
    """

    kind: str = "none"
    name: str = ""
    secret: str = field(default="", repr=False)
    url: str = ""
    scopes: str = ""


@dataclass(frozen=True, slots=True)
class Target:
    """The destination and settings of a connection.

    Attributes:
        policy: Timeout, retries and limits.
        tls: Returns an ``ssl.SSLContext``; None selects the default verification.
        options: Protocol-specific settings.
    """

    address: Address
    login: Login = Login()
    policy: BreakerPolicy = field(default_factory=BreakerPolicy)
    tls: Callable[[], Any] | None = None
    options: Mapping[str, Any] = field(default_factory=dict, repr=False)


@dataclass(slots=True)
class Call:
    """One outgoing call, shared by all its attempts.

    Attributes:
        options: Protocol-specific settings, such as ``method``.
        on_piece: Receives the payload and kind of each streamed chunk.
        key: A random idempotency key, the same in every attempt.
        trace: ``traceparent`` and ``tracestate`` of the current attempt.
        notes: State that the connection carries between attempts.
    """

    address: Address
    payload: Any = None
    options: Mapping[str, Any] = field(default_factory=dict)
    on_piece: Callable[[Any, str], None] | None = None
    key: str = ""
    trace: Mapping[str, str] = field(default_factory=dict)
    notes: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Reply:
    """The response to a call.

    Attributes:
        properties: Further properties for the message, such as ``statusCode`` or ``task``.
        is_cached: The target was not asked, so this says nothing about its health.
        parts: The whole answer, for `vgd_kernel.toolkit.llm.tools.ToolResult.parts`.
    """

    payload: Any
    properties: dict[str, Any] = field(default_factory=dict)
    is_cached: bool = False
    parts: Sequence[Any] = ()


class ConnectionContext(Protocol):
    """The services and credentials that the router provides to a connection."""

    @property
    def service(self) -> FindService:
        """Returns the platform's services, such as ``HttpClient``."""

    async def credentials(self) -> Mapping[str, str]:
        """Return the current authentication headers for the target's `Login`.

        Raises:
            CallFailedError: No token could be had.
        """

    def announce(self, text: str) -> None:
        """Log that the target has changed, and let the nodes that use it look again."""


class Connection(Protocol):
    """A client for one target and protocol, which serves concurrent calls.

    It neither times out nor retries. What goes wrong is raised as `CallFailedError`.
    """

    async def open(self) -> None:
        """Connect, unless connected; called before each attempt, and nothing is sent yet."""

    async def call(self, call: Call) -> Reply:
        """Make one attempt."""

    def is_repeatable(self, call: Call) -> bool:
        """Return whether the target can safely receive this call twice."""

    async def close(self) -> None:
        """Release all resources within a second."""


Connect = Callable[[Target, ConnectionContext], Connection]
"""Makes a connection that is not open yet."""


def too_large(target: Target) -> CallFailedError:
    return CallFailedError(
        f"The response is larger than {target.policy.max_bytes / MEGABYTE:g} MB. Request less "
        'data, or increase "Maximum response size" in the config node.',
        "ETOOLARGE",
    )
