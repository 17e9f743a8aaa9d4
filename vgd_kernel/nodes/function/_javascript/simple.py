"""Runs a function node's JavaScript as translated Python, and falls back to V8 when needed."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

from vgd_kernel.model import UNDEFINED, Context, Message
from vgd_kernel.model.message import COPY_ID
from vgd_kernel.nodes.function._javascript.analysis import without_comments
from vgd_kernel.nodes.function._javascript.bridge import Bridge, bridge_of
from vgd_kernel.nodes.function._javascript.isolate import JavaScriptFunction
from vgd_kernel.nodes.function._javascript.operators import UNCERTAIN
from vgd_kernel.nodes.function._javascript.translation import Body, Translation, translated
from vgd_kernel.toolkit.runtime.platform_context import platform

if TYPE_CHECKING:
    from vgd_kernel.nodes.function._javascript.sidecar import TwinOf
    from vgd_kernel.nodes.function.function import Function

_CLOCKS = frozenset({"perf_hooks", "node:perf_hooks"})

_REACHES_MESSAGE = re.compile(
    r"\b(?:msg|handle|arguments|eval|exec|locals|vars|Function|_getframe)\b|\\u"
)
"""Matches any way for JavaScript or Python code to access its message."""

FALLBACK_MESSAGES = 20
"""Number of messages that V8 handles after a fallback, before the translation is retried."""


class Simple(NamedTuple):
    """The translation of a node's code.

    Attributes:
        body: The On Message code.
        begin: The On Start code, if any.
    """

    body: Translation
    begin: Translation | None


def simple(config: Function) -> Simple | None:
    """Return the translation of a node's code, or None if it always needs V8."""
    if config.language == "python" or any(lib.module not in _CLOCKS for lib in config.libs):
        return None
    if without_comments(config.finalize).strip():
        return None
    clocks = frozenset(library.var for library in config.libs)
    body, begin = translated(config.func, clocks), None
    if body is not None and without_comments(config.initialize).strip():
        begin = translated(config.initialize, clocks)
        if begin is None or not begin.is_whole or re.search(r"\bmsg\b", config.initialize):
            return None
    return body and Simple(body, begin)


def only_reads(config: Function) -> bool:
    """Return whether the code provably does not modify its message."""
    if _REACHES_MESSAGE.search(config.func) is None:
        return True
    translation = simple(config)
    return translation is not None and translation.body.only_reads


class SimpleFunction(JavaScriptFunction):
    """A function node that handles messages with its translated code.

    The code is loaded into the isolate when a message needs V8 or a function there chains to this
    one. Partly translated code is loaded at startup, so that V8 checks its syntax. After a
    fallback, V8 handles the following messages, and the translation resumes once the isolate is
    idle.
    """

    def __init__(self, config: Function, ctx: Context, simple: Simple, *, twin_of: TwinOf) -> None:
        self._twin_of = twin_of
        self._config = config
        self._ctx = platform(ctx)
        self._is_loaded = False
        self._fallback_left = 0
        self._bridge = bridge_of(ctx)
        reserved = self._bridge.lossy, self._bridge.replicas.contended
        self._translated = simple.body.body(ctx, *reserved)
        self._body: Body | None = self._translated
        if simple.begin is not None:
            try:
                simple.begin.body(ctx, *reserved)({})
            except UNCERTAIN:
                self._fall_back()
            else:
                self._config = config.model_copy(update={"initialize": ""})
        if not simple.body.is_whole:
            self._load()

    def _load(self) -> None:
        if not self._is_loaded:
            self._is_loaded = True
            super().__init__(self._config, self._ctx, twin_of=self._twin_of)

    def _fall_back(self) -> None:
        """Fall back to V8."""
        self._body, self._fallback_left = None, FALLBACK_MESSAGES
        self._load()

    def _inside(self, bridge: Bridge) -> bool:
        if bridge is not self._bridge:
            return False
        if self._body is not None:
            self._fall_back()
        return super()._inside(bridge)

    def receive(self, msg: Message) -> None:
        if self._body is None:
            if self._fallback_left > 0 or self._twin or not self._is_idle():
                self._fallback_left -= 1
                super().receive(msg)
                return
            self._body = self._translated
        try:
            result = self._body(msg)
        except UNCERTAIN:
            self._fall_back()
            super().receive(msg)
            return
        if result is msg:
            self._ctx.send(msg)
        elif result is not None:
            self._send_new(msg, result)
        if self._ctx.completion_heard:
            self._ctx.done(msg)

    def _send_new(self, msg: Message, result: Any) -> None:
        """Send new messages with the ID of the incoming message."""
        id = msg.get("_msgid")
        if id is None or id is UNDEFINED:
            id = self._ctx.new_id()
        for port in result if type(result) is list else (result,):
            for output in port if type(port) is list else (port,):
                if output is not None:
                    output["_msgid"] = id
                    if COPY_ID in msg:
                        output[COPY_ID] = msg[COPY_ID]
        self._ctx.emit(result)
