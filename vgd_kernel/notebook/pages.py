"""The pages of JupyterLab that show a flow, each over a comm of its own.

JupyterLab has the canvas in its extension, and no use for the widget's code: the page opens a comm
to `TARGET` and names the widget that its output refers to. What travels is what travels between a
widget and its views, and before it ``{"kind": "traits", "traits": {...}}``. A kernel that does not
know the widget closes the comm, which tells the page that the flow must be run again.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any
from weakref import WeakValueDictionary

from comm.base_comm import BaseComm

from vgd_kernel.notebook.comms import comm_manager

TARGET = "vgd.canvas"

Receive = Callable[[Any, Any, list[memoryview]], None]
"""Gets the widget, or None, the content of a message and its binary parts."""


class Pages:
    """The JupyterLab pages that show one widget, each over its own comm.

    JupyterLab's extension contains the canvas and does not need the widget's code. A page opens a
    comm to `TARGET` and names the widget in its output. It gets ``{"kind": "traits", "traits":
    {...}}``, and then exchanges the same messages as a widget view. For an unknown widget, the
    kernel closes the comm, which means that the flow must be run again.
    """

    def __init__(
        self, widget: str, *, traits: Callable[[], dict[str, Any]], receive: Receive
    ) -> None:
        """Register the comm target.

        Args:
            widget: The widget's model ID, as stored in outputs.
            traits: Returns the traits that a new page needs.
            receive: Handles the messages from pages, like those from the widget's views.
        """
        self._traits = traits
        self._receive = receive
        self._pages: list[BaseComm] = []
        _ALL[widget] = self
        comm_manager().register_target(TARGET, _opened)

    def open(self, page: BaseComm) -> None:
        """Serve one more page."""
        # Otherwise ipykernel routes messages to the last sender's thread, which runs the cell.
        page._reply_subshell_for = lambda data, sent_to: sent_to  # type: ignore[attr-defined]
        page.on_msg(self._hear)
        page.on_close(lambda _: self._pages.remove(page))
        page.send({"kind": "traits", "traits": self._traits()})
        self._pages.append(page)

    def send(self, content: Mapping[str, Any], buffers: Sequence[bytes] = ()) -> None:
        """Send a message to all pages."""
        for page in tuple(self._pages):
            page.send(dict(content), buffers=list(buffers))

    def change(self, name: str, value: Any) -> None:
        """Notify the pages of a changed trait."""
        self.send({"kind": "traits", "traits": {name: value}})

    def close(self) -> None:
        while self._pages:
            self._pages.pop().close()

    def _hear(self, message: Mapping[str, Any]) -> None:
        self._receive(None, message["content"]["data"], message.get("buffers") or [])


_ALL: WeakValueDictionary[str, Pages] = WeakValueDictionary()


def _opened(page: BaseComm, message: Mapping[str, Any]) -> None:
    pages = _ALL.get(str(message["content"]["data"].get("widget")))
    if pages is None:
        page.close()
    else:
        pages.open(page)
