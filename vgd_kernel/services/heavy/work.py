"""What happens to a piece of work wherever it is done, and what stays behind when it travels."""

from __future__ import annotations

import pickle
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from vgd_kernel.model.net.http import HttpResponse

Work = Callable[[Any], Any]


MOST_WORKS = 64
"""Works that a process keeps ready, with what they have loaded."""


@lru_cache(MOST_WORKS)
def load_work(packed: bytes) -> Work:
    """Return a function that came as bytes.

    Raises:
        Exception: What it refers to cannot be imported here.
    """
    work: Work = pickle.loads(packed)  # noqa: S301 - it comes from our own process or client
    return work


def perform(work: Work, value: Any) -> Any:
    """Do a piece of work.

    Raises:
        Exception: Whatever the work raises. What would end a loop or a thread (``exit()``, a
            ``StopIteration``) comes as a `RuntimeError`.
    """
    try:
        return work(value)
    except BaseException as error:
        if isinstance(error, Exception) and not isinstance(error, StopIteration):
            raise
        raise RuntimeError(f"{type(error).__name__} {error}".strip()) from error


@dataclass(frozen=True, slots=True)
class _Left:
    """Stands for a property of the message that stayed behind."""

    key: str


def leave_behind(value: Any) -> tuple[Any, dict[str, Any]]:
    """Return a message without open HTTP requests, which only this process answers, and those."""
    if type(value) is not dict:
        return value, {}
    left = {key: item for key, item in value.items() if isinstance(item, HttpResponse)}
    return ({**value, **{key: _Left(key) for key in left}} if left else value), left


def put_back(result: Any, left: dict[str, Any]) -> Any:
    """Return a result (messages, or lists of them) with what stayed behind."""
    if not left:
        return result
    if type(result) is dict:
        return {k: left[v.key] if isinstance(v, _Left) else v for k, v in result.items()}
    if isinstance(result, (list, tuple)):
        return [put_back(item, left) for item in result]
    return result
