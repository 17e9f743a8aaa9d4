"""Redacts secrets from a process's stdout and stderr, and remembers recent output."""

import io
import sys
from collections import deque
from collections.abc import Iterable
from typing import Any, TextIO

from vgd_kernel.toolkit.security.redaction import redact

RECENT_WRITES = 2000
"""How many writes `recent_output` remembers; a log record is one."""

_MAX_WRITE = 4000

_recent: deque[str] = deque(maxlen=RECENT_WRITES)


class _RedactingStream:
    def __init__(self, plain: TextIO) -> None:
        self._plain = plain

    def write(self, text: str) -> int:
        safe, half = redact(text), _MAX_WRITE // 2
        _recent.append(safe if len(safe) <= _MAX_WRITE else f"{safe[:half]} […] {safe[-half:]}")
        self._plain.write(safe)
        return len(text)

    def writelines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._plain, name)


def print_no_secrets() -> None:
    """Redact secrets from everything that this process prints from now on."""
    for name in ("stdout", "stderr"):
        plain = getattr(sys, name)
        if isinstance(plain, _RedactingStream):
            continue
        if isinstance(plain, io.TextIOWrapper):
            plain.reconfigure(encoding="utf-8", errors="backslashreplace", line_buffering=True)
        setattr(sys, name, _RedactingStream(plain))


def recent_output(lines: int) -> list[str]:
    """Return the last lines that this process has printed since `print_no_secrets`."""
    text = redact("".join(_recent.copy())).encode(errors="backslashreplace").decode()
    return text.splitlines()[-lines:] if lines > 0 else []
