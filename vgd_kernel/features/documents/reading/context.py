"""`ReadContext`: the options, unread parts, and size and nesting limits while one file is read."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal

from vgd_kernel.features.documents.model import Document

MAX_DEPTH = 5
MAX_ATTACHMENTS = 10_000
MAX_UNPACKED_BYTES = 500 * 2**20


@dataclass
class ReadTotals:
    """The attachments and decompressed bytes of a file, including nested files."""

    attachments: int = 0
    unpacked_bytes: int = 0


@dataclass
class ReadContext:
    """The options and state that each format's reader receives.

    Attributes:
        convert: Reads a file from its name and bytes; raises `ValueError` with the cause.
        progress: Called for each slow step; may raise to cancel.
        gaps: Descriptions of visible parts that were not read.
        is_message: It is the body of an email, whose footer is content.
    """

    convert: Callable[[str, bytes, ReadContext], list[Document]]
    progress: Callable[[str], object]
    encoding: str = ""
    columns: Sequence[str] = ()
    ocr: bool | Literal["all"] = True
    depth: int = 0
    gaps: list[str] = field(default_factory=list)
    usage: ReadTotals = field(default_factory=ReadTotals)
    is_message: bool = False

    def unpack(self, size: int) -> None:
        """Count bytes before they are decompressed.

        Raises:
            ValueError: They exceed the limit.
        """
        total = self.usage.unpacked_bytes + size
        if total > MAX_UNPACKED_BYTES:
            raise ValueError(
                f"it is {total >> 20} MB when decompressed; "
                f"the limit is {MAX_UNPACKED_BYTES >> 20} MB"
            )
        self.usage.unpacked_bytes = total

    def attachment(self, name: str, data: bytes, encoding: str = "") -> list[Document]:
        """Return the documents of a file inside this one; what cannot be read is a gap."""
        self.usage.attachments += 1
        if self.usage.attachments > MAX_ATTACHMENTS:
            self.gaps.append(f"only the first {MAX_ATTACHMENTS:,} attachments were read")
            return []
        self.progress(name)
        inner = replace(self, depth=self.depth + 1, gaps=[], encoding=encoding or self.encoding)
        try:
            if inner.depth > MAX_DEPTH:
                raise ValueError(f"it is nested more than {MAX_DEPTH} files deep")
            self.unpack(len(data))
            documents = self.convert(name, data, inner)
        except ValueError as error:
            self.gaps.append(f"attachment {name} was not read: {error}")
            return []
        self.gaps += (f"in attachment {name}, {gap}" for gap in inner.gaps)
        for document in documents:
            below = document["metadata"].get("attachment")
            document["metadata"]["attachment"] = f"{name} > {below}" if below else name
        return documents


PROTECTED = "it is password-protected. Save a copy without a password"
