"""Registers a run's message hooks and calls them in order.

See `vgd_kernel.toolkit.runtime.hooks` for the API. The hot path never checks for hooks:
`Interception` is installed in ports and inputs when the first hook is added, and removed with the
last.
"""

import inspect
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.python.signatures import read_signature
from vgd_kernel.toolkit.runtime.hooks import HOOKS, Hook

Then = Callable[[], None]
Failed = Callable[[str | BaseException], None]
Spawn = Callable[[Coroutine[Any, Any, None]], None]


@dataclass(slots=True, eq=False)
class _Registration:
    call: Hook
    label: str
    takes_done: bool
    removed: bool = False


class Hooks:
    """The hooks of a run."""

    def __init__(self, changed: Then, spawn: Spawn) -> None:
        """``changed`` is called when the first hook is added or the last is removed."""
        self._changed = changed
        self._spawn = spawn
        self._added: dict[str, tuple[_Registration, ...]] = {}

    def __bool__(self) -> bool:
        return bool(self._added)

    def needs_payloads(self) -> bool:
        """Return whether any hook needs computed payloads, that is, lacks ``takes_deferred``."""
        hooks = (added.call for each in self._added.values() for added in each)
        return not all(getattr(hook, "takes_deferred", False) for hook in hooks)

    def add(self, name: str, hook: Hook) -> None:
        """Add a hook under ``NAME`` or ``NAME.LABEL``, after those that are there.

        Raises:
            FlowError: There is no hook of that name, or the label has one already.
        """
        kind, _, label = name.partition(".")
        if kind not in HOOKS:
            raise FlowError(f"Unknown hook {kind!r}; expected one of {', '.join(HOOKS)}.")
        if label and self.has(name):
            raise FlowError(f"Hook {name!r} already exists. Remove it first.")
        had = bool(self._added)
        added = _Registration(hook, label, _takes_done(hook))
        self._added[kind] = (*self._added.get(kind, ()), added)
        if not had:
            self._changed()

    def remove(self, name: str) -> None:
        """Remove the hook ``NAME.LABEL``, or all hooks of a label: ``*.LABEL``.

        Raises:
            FlowError: There is no label.
        """
        kind, _, label = name.partition(".")
        if not label:
            raise FlowError(f"Cannot remove hook {name!r} because it has no label. Use NAME.LABEL.")
        for each in tuple(self._added) if kind == "*" else (kind,):
            remaining = []
            for added in self._added.get(each, ()):
                added.removed = added.removed or added.label == label
                if not added.removed:
                    remaining.append(added)
            self._added[each] = tuple(remaining)
            if not remaining:
                del self._added[each]
        if not self._added:
            self._changed()

    def has(self, name: str) -> bool:
        """Return whether there is a hook under ``NAME`` or ``NAME.LABEL``."""
        kind, _, label = name.partition(".")
        return any(label in ("", added.label) for added in self._added.get(kind, ()))

    def trigger(self, kind: str, event: Any, then: Then, failed: Failed) -> None:
        """Call the hooks of one kind with an event, then continue.

        ``then`` is called unless a hook halts the message, synchronously if no hook waits.
        ``failed`` gets the error of the first hook that raises.
        """
        added = self._added.get(kind)
        if added is None:
            then()
        else:
            self._call_next(iter(added), event, then, failed)

    def _call_next(
        self, rest: Iterator[_Registration], event: Any, then: Then, failed: Failed
    ) -> None:
        for added in rest:
            if added.removed:
                continue
            if added.takes_done:
                self._call_back(added, rest, event, then, failed)
                return
            try:
                result = added.call(event)
            except Exception as error:  # noqa: BLE001 - a hook is foreign code; it is reported
                failed(error)
                return
            if result is False:
                return
            if inspect.isawaitable(result):
                self._spawn(self._wait(result, rest, event, then, failed))
                return
        then()

    def _call_back(
        self,
        added: _Registration,
        rest: Iterator[_Registration],
        event: Any,
        then: Then,
        failed: Failed,
    ) -> None:
        def done(result: object = None) -> None:
            if result is None:
                self._call_next(rest, event, then, failed)
            elif result is not False:
                failed(result if isinstance(result, BaseException) else str(result))

        try:
            added.call(event, done)
        except Exception as error:  # noqa: BLE001 - a hook is foreign code; it is reported
            failed(error)

    async def _wait(
        self,
        result: Awaitable[Any],
        rest: Iterator[_Registration],
        event: Any,
        then: Then,
        failed: Failed,
    ) -> None:
        try:
            answer = await result
        except Exception as error:  # noqa: BLE001 - a hook is foreign code; it is reported
            failed(error)
            return
        if answer is not False:
            self._call_next(rest, event, then, failed)


def _takes_done(hook: Hook) -> bool:
    try:
        parameters = read_signature(hook).parameters.values()
    except TypeError, ValueError:
        return False
    positional = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
    needed = [p for p in parameters if p.kind in positional and p.default is p.empty]
    return len(needed) == 2
