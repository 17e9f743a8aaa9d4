"""Builds documents from text that is split at headings, each with its heading path."""

from typing import Any

from vgd_kernel.features.documents.model import Document

MAX_HEADING = 200
"""In characters; a paragraph that is formatted as a heading would fill every citation."""


class Sections:
    """Collects headings and text blocks in order, and builds one document per section."""

    def __init__(self) -> None:
        self._documents: list[Document] = []
        self._headings: dict[int, str] = {}
        self._blocks: list[str] = []
        self._place: dict[str, Any] = {}

    def heading(self, level: int, title: str, **place: Any) -> None:
        """Begin a section; `place` goes into its metadata."""
        title = " ".join(title.split())
        if not title:
            return
        is_leaf = max(self._headings, default=0) >= level
        self._cut(keeps_heading=is_leaf)
        above = {depth: text for depth, text in self._headings.items() if depth < level}
        self._headings = above | {level: title[:MAX_HEADING]}
        self._place = {**self._place, **place}
        if len(title) > MAX_HEADING:
            self.text(title)

    def move(self, **place: Any) -> None:
        """Continue under the same heading in another location, such as the next cell."""
        self._cut(keeps_heading=False)
        self._place = place

    def text(self, block: str) -> None:
        if block.strip():
            self._blocks.append(block.strip("\n").rstrip())

    def documents(self) -> list[Document]:
        """End the last section and return all."""
        self._cut(keeps_heading=True)
        return self._documents

    def _cut(self, *, keeps_heading: bool) -> None:
        """End a section; a heading with nothing below it is its own text, or it would be lost."""
        titles = list(self._headings.values())
        place = {key: value for key, value in self._place.items() if value}
        metadata = {"heading": " > ".join(titles), **place} if titles else place
        last = self._documents[-1]["metadata"].get("heading") if self._documents else None
        if not self._blocks and keeps_heading and titles and metadata["heading"] != last:
            self._blocks = titles[-1:]
        if self._blocks:
            self._documents.append({"text": "\n\n".join(self._blocks), "metadata": metadata})
        self._blocks = []
