"""`Deferred`, the base class of lazily computed tables in ``msg.payload``.

A node sends one only while `PlatformContext.may_defer` holds, so it reaches only nodes whose
``takes_deferred`` agrees. The data panel and the run history keep it as it is, and ask it for rows.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Self

from vgd_kernel.model.message import Message

if TYPE_CHECKING:
    import pandas as pd

NOT_STORED = "The table was part of a query over large files, so at most its first rows were kept."
"""The run history's note for such a message. A retry recognizes it by this string."""


class Deferred(ABC):
    """An immutable recipe for a DataFrame. Its methods block, and may raise `FlowError`."""

    @property
    @abstractmethod
    def known_rows(self) -> int | None:
        """The number of rows, if that takes no work."""

    @property
    @abstractmethod
    def has_run(self) -> bool:
        """Whether the flow has carried out the step that sent it, and not only planned it."""

    @abstractmethod
    def measure(self) -> tuple[int, int]:
        """Return the numbers of rows and columns."""

    @abstractmethod
    def compute(self) -> pd.DataFrame:
        """Return the whole table."""

    @abstractmethod
    def slice(self, start: int, count: int) -> pd.DataFrame:
        """Return some consecutive rows."""

    @abstractmethod
    def column(self, position: int) -> pd.DataFrame:
        """Return a table of one whole column."""

    @abstractmethod
    def glimpse(self) -> pd.DataFrame:
        """Return the first rows if they are cheap, and otherwise only the columns. Never raises."""

    def __deepcopy__(self, memo: dict[int, Any]) -> Self:
        return self


def is_deferred(value: Any) -> bool:
    """Return whether a value is `Deferred`, several times faster than `isinstance` does."""
    return Deferred in type(value).__mro__


def computed(msg: Message) -> Message:
    """Return a message whose payload is not deferred; blocks while it is computed."""
    return {**msg, "payload": msg["payload"].compute()} if is_deferred(msg.get("payload")) else msg
