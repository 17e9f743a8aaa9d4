"""The functions that rewritten code calls. They know an expression by the number of its site."""

from __future__ import annotations

import sys
from collections import ChainMap
from collections.abc import Callable
from itertools import count
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from vgd_kernel.features.tables.watching.recording.recorder import Names, Recorder
    from vgd_kernel.features.tables.watching.recording.rewrite import Site


_numbers = count()
_sites: dict[int, tuple[Recorder, Site]] = {}


def register(recorder: Recorder, site: Site) -> int:
    number = next(_numbers)
    _sites[number] = recorder, site
    return number


def release(recorder: Recorder) -> None:
    """Forget a recorder's sites. Code that is still running then only passes its values on."""
    for number, (owner, _) in list(_sites.items()):
        if owner is recorder:
            del _sites[number]


def tap[T](number: int, value: T) -> T:
    _notify(number, lambda recorder, site, names: recorder.see(site, value, names))
    return value


def peek(number: int, value: Any) -> None:
    _notify(number, lambda recorder, site, names: recorder.see(site, value, names))


def start(number: int) -> None:
    _notify(number, lambda recorder, site, names: recorder.enter(site, names))


def finish[T](number: int, value: T) -> T:
    """End a cell's statement that is only an expression, whose value a notebook may display."""
    _notify(number, lambda recorder, site, names: recorder.leave(site, names, has_failed=False))
    return value


def turn(number: int) -> bool:
    """Begin a turn of a loop, and return whether it runs the watched one of the loop's bodies."""
    if number not in _sites:
        return False
    is_watched = _notify(number, lambda recorder, site, names: recorder.turn(site, names))
    if is_watched is False:
        _sites.pop(number, None)  # so the remaining turns cost next to nothing
    return bool(is_watched)


class Block:
    """The context manager around any other statement, and around the body of a function."""

    def __init__(self, number: int) -> None:
        self._number = number

    def __enter__(self) -> None:
        _notify(self._number, lambda recorder, site, names: recorder.enter(site, names))

    def __exit__(self, error_type: object, error: object, traceback: object) -> None:
        has_failed = error_type is not None
        _notify(
            self._number,
            lambda recorder, site, names: recorder.leave(site, names, has_failed=has_failed),
        )


def _notify[T](number: int, action: Callable[[Recorder, Site, Names], T]) -> T | None:
    """Return the action's result, or None if the calling frame is not being recorded."""
    if (entry := _sites.get(number)) is None or not entry[0].is_ready():
        return None
    recorder, site = entry
    frame = sys._getframe(2)
    with recorder.guard():
        if recorder.resume(id(frame), site):
            return action(recorder, site, ChainMap(frame.f_locals, frame.f_globals))
    return None
