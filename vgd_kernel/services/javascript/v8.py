"""The interface and bootstrap script of the two V8 backends, `direct` and `portable_isolate`.

It also builds the errors for a missing mini-racer and for too little address space.
"""

from collections.abc import Callable
from typing import Protocol

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.address_space import address_limit_bytes

FLAGS = ("--single-threaded", "--no-memory-protection-keys")
"""mini-racer's default flag, and one that lets threads older than V8 run its code."""

BOOT = rb"""(() => {
  'use strict';
  const whole = eval;
  const host = { enter: () => '', settle: () => null };
  function evaluate(source) {
    try {
      return 'V' + (JSON.stringify(whole(source + '\n//# sourceURL=<anonymous>')) ?? 'null');
    } catch (error) {
      if (error instanceof SyntaxError) return 'S' + error;
      const where = /<anonymous>:(\d+):/.exec(error?.stack ?? '');
      return 'X' + (where ? 'line ' + where[1] + ': ' : '') + error;
    }
  }
  globalThis.__host = host;
  return { host, evaluate };
})()"""
"""Defines ``__host`` and ``evaluate``, whose result is ``V`` and JSON, ``S`` and a syntax error, or
``X`` and another error."""


def missing() -> PlatformError:
    """Return the error for a missing or unsupported mini-racer."""
    return PlatformError(
        "JavaScript requires a supported version of the mini-racer package. Install it, or write "
        "the function node in Python."
    )


class EndedError(Exception):
    """A call was terminated without a result.

    Attributes:
        late: It exceeded its time limit.
        stuck: It could not be stopped, so the isolate is unusable.
    """

    def __init__(self, *, late: bool, stuck: bool = False) -> None:
        super().__init__(f"late: {late}, stuck: {stuck}")
        self.late = late
        self.stuck = stuck


class V8(Protocol):
    """An isolate with an entry point: a JavaScript function from a string to a string.

    Calls come one at a time, of any thread; `cancel` may come from another one meanwhile.

    Attributes:
        answer: Answers ``__host.ask(text)``; must not raise.
    """

    answer: Callable[[bytes], bytes]

    def evaluate(self, source: bytes, timeout_s: float) -> bytes:
        """Evaluate a script, and return its result in the format of `BOOT`.

        Raises:
            EndedError: The call was terminated.
        """

    def enter(self, text: bytes, timeout_s: float, *, settle: bool) -> bytes:
        """Call ``__host.enter`` with a string and return its result.

        With ``settle`` it is that of ``__host.settle``, called after microtasks have run.

        Raises:
            EndedError: It was ended.
        """

    def cancel(self) -> None:
        """End the call in progress; may be called in another thread."""

    def recover_memory(self) -> int:
        """If the limit was reached, collect garbage and return the bytes still held; else 0."""

    def close(self) -> None:
        """Terminate any call and free the isolate."""


V8_BYTES = 1_600_000_000_000
"""Address space that V8 reserves, at most; it uses little of it. Without it V8 ends the process."""


def address_space_problem() -> str:
    """Return why JavaScript cannot run here, as a sentence; empty when it can."""
    limit = address_limit_bytes()
    if limit >= V8_BYTES:
        return ""
    return (
        f"JavaScript cannot run: this process is limited to {limit / 1000000000.0:.0f} GB of "
        "address space (ulimit -v), and V8 reserves 1,600 GB, although it uses little of it. "
        "Limit memory with `ulimit -d`, systemd's MemoryMax or the container instead, or write "
        "functions in Python."
    )
