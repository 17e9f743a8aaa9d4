"""Protocols of the Node.js sidecar, the restricted process for function nodes with modules."""

from collections.abc import Awaitable, Mapping, Sequence
from typing import Protocol, runtime_checkable

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.services import FlowLimits, JavaScript
from vgd_kernel.toolkit.security.confinement import Policy, Violation

ISOLATE_MODULES = frozenset({"buffer", "perf_hooks", "timers", "timers/promises", "util"})
"""Modules that every isolate has: they contain only the standard globals and a clock."""

FALLBACK_MODULES = frozenset({
    "assert", "assert/strict", "crypto", "events", "fs", "fs/promises", "os", "path", "path/posix",
    "path/win32", "querystring", "readline", "stream", "stream/promises", "string_decoder", "url",
    "util/types", "zlib",
})  # fmt: skip
"""The modules that an isolate provides when Node.js is not available."""


class SidecarExitedError(FlowError):
    """The sidecar exited during a call. Its listener has been notified."""


class SidecarListener(Protocol):
    """Receives a sidecar's events between calls, on the event loop."""

    def on_effects(self, text: bytes) -> None:
        """Handle the effects of callbacks, which are encoded like a call's result."""

    def on_output(self, line: str) -> None:
        """Handle a line that a package has printed."""

    def on_end(self, reason: str, pause_s: float) -> None:
        """Called when the process has exited. A call after the pause starts a new one."""


class Sidecar(JavaScript, Protocol):
    """A Node.js process that replaces an isolate. It starts on the first call."""

    def load(self, modules: Sequence[str], *, timeout_s: float) -> None:
        """Load Node.js modules and npm packages into ``__parts.modules``.

        Raises:
            ExpressionError: One is missing, or threw an error.
        """

    async def rest(self) -> None:
        """Wait until the process is idle, apart from listening sockets."""

    def stop(self) -> Awaitable[None]:
        """Let the process finish its pending writes, then stop it."""


class ConfinedSidecar(Sidecar, Protocol):
    """The process of one sandboxed function, which is killed if it violates its policy.

    Attributes:
        overstep: The reason for its last exit.
    """

    overstep: Violation

    def end(self, reason: str, kind: Violation) -> None:
        """Kill the process, and pass the reason to the listener."""


@runtime_checkable
class Sidecars(Protocol):
    """The service that creates sidecars. The function nodes of a run request it once."""

    def check(self) -> None:
        """Check that Node.js is installed.

        Raises:
            PlatformError: It is missing. The message says how to install it.
        """

    def create(
        self, limits: FlowLimits, environment: Mapping[str, str], listener: SidecarListener
    ) -> Sidecar:
        """Return a new sidecar with these environment variables."""

    def confined(
        self,
        policy: Policy,
        limits: FlowLimits,
        environment: Mapping[str, str],
        listener: SidecarListener,
        *,
        needs_nodejs: bool,
    ) -> ConfinedSidecar:
        """Return a new confined process: Node.js, or else one that holds an isolate.

        Raises:
            SandboxError: This machine cannot confine it as well as the policy demands.
        """
