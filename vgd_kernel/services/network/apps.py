"""Whole ASGI applications below paths of the flows' port: dashboards, a chat page, MCP."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.network import AsgiApp


class Apps:
    """Applications by prefix; the longest prefix of a path has it."""

    def __init__(self) -> None:
        """Begin without any."""
        self._apps: dict[str, AsgiApp] = {}

    def __bool__(self) -> bool:
        """Tell whether there is any."""
        return bool(self._apps)

    def __iter__(self) -> Iterator[str]:
        """Iterate over the prefixes."""
        return iter(self._apps)

    def add(self, prefix: str, app: AsgiApp) -> Callable[[], None]:
        """Add an application; return what removes it.

        Raises:
            FlowError: The prefix is taken.
        """
        prefix = prefix.strip("/") and "/" + prefix.strip("/")
        if prefix in self._apps:
            raise FlowError(
                f"another node serves {prefix or '/'} already; expected one for each path. Give "
                "one of them another path."
            )
        self._apps[prefix] = app

        def remove() -> None:
            if self._apps.get(prefix) is app:
                del self._apps[prefix]

        return remove

    def find(self, path: str) -> tuple[str, AsgiApp] | None:
        """Return the prefix and the application of a path, None when none has it."""
        prefixes = [each for each in self._apps if f"{path}/".startswith(f"{each}/")]
        if not path or not prefixes:
            return None
        longest = max(prefixes, key=len)
        return longest, self._apps[longest]


__all__ = ("Apps",)
