"""An error as a value in a message, such as ``msg.error`` of a file that could not be read."""

from __future__ import annotations

from typing import Any, ClassVar


class ErrorValue(dict[str, Any]):
    """A JavaScript Error in a message: a dict with ``name``, ``message`` and maybe ``code``.

    It is read, cloned and sent like any other object. Only the debug node and recorded test cases
    treat it differently. It may have more properties, such as ``errno``.
    """

    _HIDDEN: ClassVar[frozenset[str]] = frozenset({"name", "message"})

    def __init__(
        self, message: str, /, *, code: str = "", name: str = "Error", **more: Any
    ) -> None:
        super().__init__(name=name, message=message, **({"code": code} if code else {}), **more)

    def text(self) -> str:
        """Return ``String(error)``."""
        return ": ".join(filter(None, (self["name"], self["message"])))

    def summary(self) -> dict[str, Any]:
        """Return the properties to display: name, message and code."""
        return {key: self[key] for key in ("name", "message", "code") if key in self}

    def listed(self) -> dict[str, Any]:
        """Return the enumerable properties, which JavaScript writes as JSON."""
        return {key: value for key, value in self.items() if key not in self._HIDDEN}

    def __deepcopy__(self, memo: dict[int, Any]) -> ErrorValue:
        """Return a copy that shares its properties, as Node-RED shares errors."""
        copied = ErrorValue("")
        copied.update(self)
        return copied
