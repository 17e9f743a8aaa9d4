"""The restricted Node.js process in which function nodes that name modules run."""

from __future__ import annotations

from collections.abc import Awaitable, Mapping, Sequence
from typing import Protocol, runtime_checkable

from vgd_kernel.model.confinement import Overstep, Policy
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.services import FlowLimits, JavaScript

FALLBACK_MODULES = frozenset({
    "assert", "assert/strict", "crypto", "events", "fs", "fs/promises", "os", "path", "path/posix",
    "path/win32", "querystring", "readline", "stream", "stream/promises", "string_decoder", "url",
    "util/types", "zlib",
})  # fmt: skip
"""Modules that an isolate provides where there is no Node.js for a companion."""


class CompanionEndedError(FlowError):
    """The process ended in the middle of a call; its `CompanionListener` has been told."""


class CompanionListener(Protocol):
    """Hears what a companion does between calls; on the loop."""

    def on_effects(self, text: bytes) -> None:
        """Take what callbacks have done, in the form of a call's result."""

    def on_output(self, line: str) -> None:
        """Take a line that a package has printed."""

    def on_end(self, reason: str, pause_s: float) -> None:
        """Take note that the process is gone; a call after the pause starts a new one."""


class Companion(JavaScript, Protocol):
    """Node.js in the place of an isolate; the process starts with the first call."""

    def load(self, modules: Sequence[str], *, timeout_s: float) -> None:
        """Load modules of Node.js and packages of npm into ``__parts.modules``.

        Raises:
            ExpressionError: One is not there, or threw.
        """

    async def rest(self) -> None:
        """Wait until nothing is under way there but what listens for connections."""

    def stop(self) -> Awaitable[None]:
        """Let the process finish what it writes, then end it."""


class ConfinedCompanion(Companion, Protocol):
    """The process of one confined function, which is killed when it goes beyond its policy.

    Attributes:
        overstep: Why it ended last.
    """

    overstep: Overstep

    def end(self, reason: str, kind: Overstep) -> None:
        """Kill the process; the listener is told the reason."""


@runtime_checkable
class Companions(Protocol):
    """Makes companions; a service that the function nodes of a run ask for once."""

    def check(self, *, restricted: bool = True) -> None:
        """Make sure that there is a Node.js; an older one will do if its code is not restricted.

        Raises:
            PlatformError: There is none; says how to get it.
        """

    def companion(
        self, limits: FlowLimits, environment: Mapping[str, str], listener: CompanionListener
    ) -> Companion:
        """Return a new companion, whose process will have these variables."""

    def confined(
        self,
        policy: Policy,
        limits: FlowLimits,
        environment: Mapping[str, str],
        listener: CompanionListener,
        *,
        needs_nodejs: bool,
    ) -> ConfinedCompanion:
        """Return a new confined process: Node.js, or else one that holds an isolate.

        Raises:
            SandboxError: This machine cannot confine it as well as the policy demands.
        """
