"""The chat widget under a notebook cell: a small loader that fetches the rest of its code."""

import asyncio
import threading
from collections.abc import Callable, Mapping, Sequence
from typing import Any
from uuid import uuid4

import anywidget
import traitlets

from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.widget import _built
from vgd_kernel.services.inspection import Questions

_ASSETS = {"widget.js": "chat.js", "widget.css": "chat.css"}
"""Maps the asset names that the loader requests to this widget's files."""


class ChatWidget(anywidget.AnyWidget):  # type: ignore[misc]  # the base class comes without types
    """Shows a `Chat`; its twin is `features/ai/widget/chat.tsx` in the browser."""

    _esm = _built("loader.js")

    height = traitlets.Int(480).tag(sync=True)
    has_flow = traitlets.Bool(default_value=False).tag(sync=True)
    build = traitlets.Unicode(f"chat-{_built('chat.js').stat().st_mtime_ns}").tag(sync=True)
    own_id = traitlets.Unicode("").tag(sync=True)

    def __init__(
        self, answer: Callable[[str, Mapping[str, Any]], Any], height: int, *, has_flow: bool
    ) -> None:
        """``answer`` handles the requests of the views, and may block."""
        own_id = uuid4().hex
        super().__init__(model_id=own_id, own_id=own_id, height=height, has_flow=has_flow)
        # ipykernel would route replies to the subshell that sent last, which runs the cell
        self.comm._reply_subshell_for = lambda data, sent_to: sent_to
        self._lock = threading.Lock()
        self._questions = Questions(
            {"chat": lambda name, args: asyncio.to_thread(answer, name, args)}
        )
        self.on_msg(self._receive)

    def show(self, conversation: str) -> None:
        """Let all views show a conversation as it is now."""
        self._post({"kind": "open", "conversation": conversation})

    def _post(self, frame: Mapping[str, Any], buffers: Sequence[bytes] = ()) -> None:
        with self._lock:
            if self.comm is not None:
                self.send(dict(frame), list(buffers))

    def _receive(self, _widget: Any, content: Any, _buffers: Any) -> None:
        async def answer() -> None:
            self._post(await self._questions.frame(content))

        match content:
            case {"kind": "asset", "name": str(name)} if name in _ASSETS:
                self._post(content, [_built(_ASSETS[name]).read_bytes()])
            case {"kind": "ask"}:
                asyncio.run_coroutine_threadsafe(answer(), engine_loop().loop)
