"""What the code of a JavaScript function did, carried out in the run."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.model import Context, Message, Timer
from vgd_kernel.model.context import DEFAULT_STORE
from vgd_kernel.model.platform_context import PlatformContext
from vgd_kernel.model.status_texts import status_arguments
from vgd_kernel.nodes.function._javascript_border import Border
from vgd_kernel.nodes.function._javascript_code import JavaScriptError
from vgd_kernel.nodes.function._javascript_links import LinkCalls

SYNC_S = 0.25
"""Pause until a large value of a node's own context that code changed is known outside."""


class Effects:
    """The part of a function that carries out its effects."""

    _border: Border
    _cleared: bool
    _ctx: PlatformContext
    _env: dict[str, Any]
    _env_asked: bool
    _key: str
    _last_error: str
    _links: LinkCalls
    _own: dict[str, Any]
    _syncs: bool
    _timers: dict[int, Timer]
    _tokens: dict[int, Message]
    _enter: Callable[[dict[str, Any]], None]
    _started: Callable[[bool], None]
    receive: Callable[[Message], None]

    def effect(self, kind: str, rest: list[Any]) -> None:
        """Carry out one effect of the code."""
        match kind:
            case "s":
                _send_result(self._ctx, self._tokens, *rest)
            case "d":
                msg = self._tokens.pop(rest[0], None)
                if handled := rest[1] or msg:
                    self._ctx.done(handled)
            case "f":
                msg = self._tokens.pop(rest[0], {})
                self._ctx.error(JavaScriptError(rest[1]), msg if rest[2] is None else rest[2])
            case "e":
                error = JavaScriptError(rest[1])
                self._last_error = str(error)
                self._ctx.error(error, rest[2])
            case "n":
                self._env[rest[1]] = self._ctx.env(rest[1])
                self._env_asked = True
                self.receive(self._tokens.pop(rest[0]))
            case "l":
                self._ctx.log(rest[1], level=rest[0])
            case "u":
                self._cleared = False
                self._ctx.status(**status_arguments(rest[0]))
            case "c":
                scope, key, value, store, is_lossy = rest
                self._ctx.context(scope).set(key, value, store or DEFAULT_STORE)
                if is_lossy:
                    self._border.keeps_alive(scope, key)
                self._border.told.clear()
                if scope == "node":
                    self._own = dict(self._ctx.context("node").values())
            case "t":
                self._start_timer(*rest)
            case "x":
                if timer := self._timers.pop(rest[0], None):
                    timer.cancel()
            case "p":
                self._ctx.count_sent(0, rest[0])
            case "y":
                if not self._syncs:
                    self._syncs = True
                    self._ctx.after(SYNC_S, self._sync)
            case "q":
                self._ctx.next(self._enter, {"more": True})
            case "r":
                self._started(rest[0])
            case "k" | "j" | "C":
                self._links.ask(kind, *rest)

    def _start_timer(self, id: int, delay_ms: float, repeat: bool) -> None:
        begin: Callable[..., Timer] = self._ctx.every if repeat else self._ctx.after
        self._timers[id] = begin(delay_ms / 1000, self._fire, id, repeat)

    def _fire(self, id: int, repeat: bool) -> None:
        if not repeat:
            self._timers.pop(id, None)
        self._enter({"fire": id})

    def _sync(self) -> None:
        self._syncs = False
        if self._key in RUNNING:
            self._enter({})


RUNNING: dict[str, Any] = {}
"""Function nodes by their key in the engines: an engine tells effects of all its nodes."""


def carry_out(border: Border, text: bytes) -> bool:
    """Carry out a list of effects; tell whether messages still wait in the engine."""
    has_more = False
    for key, kind, *rest in border.unpack(text):
        owner = RUNNING.get(key)
        if owner is None or owner._border is not border:  # an engine speaks for its own nodes
            continue
        if kind == "M":
            border.send_merged(rest[0], owner._ctx.send)
        elif kind == "m":
            send = owner._ctx.send
            for msg in rest[0]:
                send(msg)
        else:
            has_more = has_more or kind == "w"
            owner.effect(kind, rest)
    return has_more


def _send_result(
    ctx: Context,
    came: Mapping[int, Message],
    number: int | None,
    result: Any,
    then: Any,
    comes_back: bool = False,
) -> None:
    """Send a result in Node-RED's shape.

    Node-RED gives the first wire the object itself, which the code may change afterwards, and the
    other wires clones made at once.

    Args:
        ctx: The function node.
        came: The messages that the code got.
        number: That of the message for which it sends.
        result: What it is now.
        then: What it was when the code sent it without a copy; None when it sent a copy.
        comes_back: The result is the original message: it goes on as the same object.
    """
    msg = came.get(number) if comes_back and number is not None else None
    if msg is not None:
        msg.clear()
        msg.update(result)
        ctx.send(msg)
        return
    if then is None:
        ctx.emit(result)
        return
    ctx.emit(then)
    first, now = _first_of(then), _first_of(result)
    if first is not None and now is not None:
        msgid = first.get("_msgid")
        first.clear()
        first.update({"_msgid": msgid, **now})


def _first_of(result: Any) -> Message | None:
    """Return the first message of a result in Node-RED's shape."""
    if isinstance(result, dict):
        return result
    found = (_first_of(item) for item in result if item is not None) if result else ()
    return next((msg for msg in found if msg is not None), None)


__all__ = ("RUNNING", "Effects", "carry_out")
