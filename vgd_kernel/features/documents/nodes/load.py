"""The load node: reads files, folders and web pages into documents."""

from __future__ import annotations

import asyncio
import hashlib
import os
import posixpath
import sys
import textwrap
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from pathlib import Path, PurePath
from typing import TYPE_CHECKING, Any, Literal, NamedTuple
from urllib.parse import urlsplit

from pydantic import Field

from vgd_kernel.features.documents.model import NO_EXTENSION, Document, DocumentReader
from vgd_kernel.features.documents.nodes._library import workplace
from vgd_kernel.features.documents.nodes._specs import COLOR, unread_status
from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, clone, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.node import FindService
from vgd_kernel.system.encodings import describe_assumption
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.folders import Input, absolute_file, inputs_named
from vgd_kernel.toolkit.security.guard import Reach, guard_of, hosts_named
from vgd_kernel.toolkit.values.well_formed import well_formed

if TYPE_CHECKING:
    from vgd_kernel.toolkit.runtime.dataset_recording import DatasetRecorder

MAX_LOGGED = 20
"""The limit of skipped files that are logged per folder; the message lists all."""


class Load(Node):
    """Reads a file, a folder or a URL into documents with their source locations.

    | Format | One document for each |
    | --- | --- |
    | Markdown, reStructuredText, HTML, Word, OpenDocument text, RTF, EPUB | `heading` |
    | PDF, images | `page` |
    | PowerPoint, OpenDocument presentation | `slide` |
    | Email (`.eml`, `.msg`, `.mbox`) | message and `attachment` |
    | Notebook | `cell`, under its `heading` |
    | CSV, TSV, Excel, OpenDocument spreadsheet | `row`, with the names of the columns |
    | JSON, JSON Lines | `record` |
    | Any other text | file |

    **Input**: any message loads *Path*; one from a *watch* node loads only what has changed there.
    Without a path, `msg.filename` or `payload` specifies what to load, or `payload` holds the bytes
    of the file `msg.filename`. Do not let untrusted users choose it: they could read any file.

    **Output**: a message for each file. `payload` is a list of `{text, metadata}`, and the metadata
    has `source`, `file` and the location in the file. The last message lists all `sources`, the
    `skipped` ones and the `gaps` in the others in `msg.loaded`; *join* collects the messages of a
    folder. A gap is a part that was not read, such as a scanned page without the `ocr` extra.

    Tables become Markdown, and equations LaTeX. OCR ignores small images, such as logos. A file of
    an unknown type that matches *Files* is read as text.

    Columns that become metadata are compared as numbers where they are numbers, and otherwise as
    strings, so dates must be Excel's or ISO's (2026-03-01).

    A folder is read with its subfolders, without hidden files. A file in it that cannot be read or
    has no text is skipped with a warning, and files without an extension with one note. The limits
    are 100 MB per file and 100,000 files per folder.
    A file may unpack to 500 MB, and hold 10,000 attachments up to five levels deep.
    """

    spec = NodeSpec(
        type="load",
        category="documents",
        roles=("outside text",),
        color=COLOR,
        icon="document",
        reaches="files, network",
        guarded=True,
        labels=(Label("load {path}"),),
        modules=("pypdfium2", "anydoc", "openpyxl", "markdown_it", "chardet"),
        extra="vectors",
        tags=("rag", "pdf", "word", "markdown", "html", "excel", "folder", "url", "read", "ocr"),
        form={
            "path": hint(),
            "patterns": hint(),
            "encoding": hint(section="Formats"),
            "columns": hint(section="Formats"),
            "ocr": hint(section="Formats"),
            "metadata": hint(widget="pairs"),
        },
        browse={"path": Browse("any")},
    )

    path: str = text_field(title="Path", description="A file, a folder or a URL.")
    patterns: str = text_field(
        title="Files",
        description=(
            "Patterns for a folder, such as *.md, *.pdf, !drafts/*. Leave empty for all formats."
        ),
    )
    encoding: str = text_field(
        title="Encoding", description="For text files, such as cp1250. Leave empty to detect it."
    )
    columns: str = text_field(
        title="Metadata columns", description="Comma-separated table columns to use in filters."
    )
    metadata: dict[str, str | int | float | bool] = Field(
        default={}, title="Metadata", description="Added to every document, for use in filters."
    )
    ocr: Literal["auto", "all", "off"] = Field(
        default="auto",
        title="OCR",
        description=(
            "With auto, scans and images are read if visualgriddev[ocr] is installed. With all, "
            "so are the images on PDF pages that have text."
        ),
    )

    def input_files(self) -> Iterable[Input]:
        return inputs_named(self.path)

    def reach(self) -> Reach:
        return replace(super().reach(), hosts=hosts_named(self.path))

    def start(self, ctx: Context) -> Receive:
        """Set no concurrency limit: a full node pauses its flow's sources, including itself."""
        return ctx.parallel(LoadHandler(ctx, self).work, at_once=sys.maxsize)


class Item(NamedTuple):
    """One thing to read, its identity in a store, and its name in citations."""

    content: Path | str | bytes
    source: str
    name: str


class Plan(NamedTuple):
    """The items that a message asks for; `path` is empty unless a store should mirror it."""

    items: list[Item]
    path: str = ""
    is_folder: bool = False
    skipped: Mapping[str, str] = {}
    on_disk: Mapping[str, Any] = {}
    """Lets a store distinguish removed files from those that were not read."""
    without_extension: frozenset[str] = frozenset()
    """The skipped sources that get one note instead of warnings."""


class LoadHandler:
    """Handles a load node's messages: resolves the path, and sends one message per file."""

    def __init__(self, ctx: Context, config: Load) -> None:
        service: FindService = ctx.service
        self._ctx, self._config = ctx, config
        self._reader: DocumentReader = service(DocumentReader)
        self._place = workplace(ctx, lambda: self)
        self._service, self._guard = service, guard_of(service)
        self._base = absolute_file(service, "")
        self._patterns = _listed(config.patterns)
        self._lock = asyncio.Lock()

    async def work(self, msg: Message) -> Message:
        """Send a message for each file but the last, which is returned."""
        async with self._lock:
            try:
                return await self._load(msg)
            except BaseException:
                self._ctx.status()
                raise

    async def _load(self, msg: Message) -> Message:
        ctx = self._ctx
        began_s = time.time()
        plan = await self._place.call(LoadHandler._plan, msg)
        id, sources = ctx.new_id(), []
        skipped, read = dict(plan.skipped), 0
        gaps: dict[str, list[str]] = {}
        self._log_unopened(plan, msg)
        documents: list[Document] = []
        sent, assumption = 0, ""

        def message(**last: Any) -> Message:
            result = clone({**msg, "payload": None})
            if plan.is_folder:
                count = {"count": sent + 1} if last else {}
                outer = {"parts": msg["parts"]} if "parts" in msg else {}
                result["parts"] = {"id": id, "type": "array", "index": sent, **count, **outer}
            loaded = {"id": id, "are_files": bool(plan.path), **last}
            if documents:
                loaded["source"] = documents[0]["metadata"]["source"]
            return result | {"payload": documents, "loaded": loaded, "untrusted": True}

        for number, item in enumerate(plan.items, 1):
            status = f"{number:,} of {len(plan.items):,}: {item.name}"
            try:
                following, missing = await self._read_with_status(item, status)
            except FlowError as error:
                if not plan.is_folder:
                    raise
                ctx.log(str(error), level="warn", msg=msg)
                skipped[item.source] = str(error)
                following, missing = [], []
            if missing:
                gaps[item.source] = missing
                ctx.log(f"{item.name} is incomplete: {'; '.join(missing)}.", level="warn", msg=msg)
            if following or item.source in skipped:
                sources.append(item.source)  # what a store has of an unreadable file stays
            else:  # not among the sources, so that a store drops its earlier text
                skipped[item.source] = f"{item.name} contains no text."
                ctx.log(skipped[item.source], level="warn", msg=msg)
            if following:
                read += 1
                assumption = self._warn_of_guess(item, following, msg) or assumption
                if documents:
                    ctx.send(message())
                    sent += 1
                    await ctx.room()
                documents = following
        if recorder := recorder_of(ctx):
            await asyncio.to_thread(self._record, recorder, plan, began_s)
        unread = unread_status(skipped, gaps)
        text = f"{read:,} read{unread}"
        if assumption:
            text += f", assumed {assumption}; set Encoding if that is wrong"
        ctx.status("yellow" if unread or not read else "green", "dot", text)
        return message(path=plan.path, sources=sources, skipped=skipped, gaps=gaps, **plan.on_disk)

    async def _read_with_status(self, item: Item, status: str) -> tuple[list[Document], list[str]]:
        """Return the documents and the gaps of a file; cancelling stops it at the next page."""
        loop, ended = asyncio.get_running_loop(), threading.Event()

        def show(text: str) -> None:
            if not ended.is_set():
                self._ctx.status("blue", "dot", text)

        def progress(step: str) -> None:
            if ended.is_set():
                raise asyncio.CancelledError
            loop.call_soon_threadsafe(show, well_formed(f"{status}, {step}"))

        show(status)
        try:
            return await self._place.call(LoadHandler._read, item, progress)
        finally:
            ended.set()

    def _record(self, recorder: DatasetRecorder, plan: Plan, began_s: float) -> None:
        if plan.path:
            only = self._reader.with_formats(self._patterns)
            recorder.read(str(self._base / plan.path), began_s, only=only)
        elif isinstance(url := plan.items[0].content, str):
            recorder.read(url, began_s)

    def _log_unopened(self, plan: Plan, msg: Message) -> None:
        if names := sorted({Path(source).name for source in plan.without_extension}):
            listed = textwrap.shorten(", ".join(names), 200, placeholder=" …")
            self._ctx.log(
                f"Skipped files without an extension: {listed}. To read one as text, add its name "
                "to Files.",
                msg=msg,
            )
        warnings = [
            text for source, text in plan.skipped.items() if source not in plan.without_extension
        ]
        if (more := len(warnings) - MAX_LOGGED) > 1:
            warnings[MAX_LOGGED:] = [f"{more:,} more were skipped; see msg.loaded.skipped."]
        for warning in warnings:
            self._ctx.log(warning, level="warn", msg=msg)

    def _warn_of_guess(self, item: Item, documents: list[Document], msg: Message) -> str:
        """Log and return the code page that was assumed for a file, if any."""
        if not (guess := documents[0]["metadata"].get("encoding")):
            return ""
        assumption = describe_assumption("\n".join(x["text"] for x in documents), guess) or guess
        text = f"{item.name} is not UTF-8 and was read as {assumption}."
        self._ctx.log(f"{text} If that is wrong, set Encoding.", level="warn", msg=msg)
        return str(assumption)

    def _read(
        self, item: Item, progress: Callable[[str], None]
    ) -> tuple[list[Document], list[str]]:
        config = self._config
        gaps: list[str] = []
        if isinstance(item.content, Path):
            self._guard.check_path(item.content)
        documents = self._reader.read(
            item.content,
            name=item.name,
            encoding=config.encoding.strip(),
            columns=_listed(config.columns),
            guard=self._guard,
            ocr="all" if config.ocr == "all" else config.ocr == "auto",
            on_gap=gaps.append,
            on_progress=progress,
        )
        for document in documents:
            origin = {"source": item.source, "file": item.name}
            document["metadata"] = config.metadata | document["metadata"] | origin
        return documents, gaps

    def _plan(self, msg: Message) -> Plan:
        own, payload, filename = self._config.path.strip(), msg.get("payload"), msg.get("filename")
        filename = filename if isinstance(filename, str) and "\0" not in filename else ""
        if not own and isinstance(payload, (bytes, bytearray)):
            name = posixpath.normpath(f"/{_text(filename)}").lstrip("/")
            name = name or f"upload-{hashlib.sha256(payload).hexdigest()[:12]}"
            return Plan([Item(bytes(payload), f"upload:{name}", posixpath.basename(name))])
        name = own or filename or payload  # type: ignore[assignment]  # checked in the next line
        if not isinstance(name, (str, PurePath)) or not str(name).strip() or "\0" in str(name):
            raise FlowError(
                f"Cannot load {str(name)[:60]!r}. Provide a file, folder or URL in the Path "
                "field, msg.filename or the payload."
            )
        name = str(name).strip()
        if name.lower().startswith(("http://", "https://")):
            address = urlsplit(name)
            public = address._replace(
                netloc=address.netloc.rpartition("@")[2], fragment=""
            ).geturl()
            return Plan([Item(name, public, public)])
        root = self._absolute(name)
        self._base = self._base_of(name, root)
        changed = self._absolute(filename) if own and filename else root
        is_change = "event" in msg and changed.is_relative_to(root)
        return self._plan_path(root, changed if is_change else root, may_be_gone="event" in msg)

    def _plan_path(self, root: Path, path: Path, *, may_be_gone: bool) -> Plan:
        """Plan what to read for the node's own path, or for a changed path below it."""
        is_folder = os.path.isdir(path)  # noqa: PTH112 - pathlib raises for a name that is too long
        is_missing = not os.path.exists(root)  # noqa: PTH110 - as above
        if is_missing and (not may_be_gone or path != root):
            raise FlowError(f"File or folder not found: {str(root)[:300]}. Check the path.")
        listing = self._reader.listing(root, path, self._patterns)
        items = [
            Item(
                file,
                self._source(file),
                _text(file.relative_to(root) if file != root else file.name),
            )
            for file in listing.files
        ]
        skipped = {
            self._source(file): f"Could not read {_text(file.relative_to(root))}: {reason}."
            for file, reason in sorted(listing.skipped.items())
        }
        on_disk = {
            "others": list(map(self._source, listing.others)),
            "mounts": list(map(self._source, listing.mounts)),
            "is_missing": is_missing and bool(self._config.path.strip()),
            "is_whole_folder": is_folder and path == root and not may_be_gone,
        }
        without_extension = frozenset(
            self._source(file) for file, reason in listing.skipped.items() if reason == NO_EXTENSION
        )
        return Plan(items, self._source(path), is_folder, skipped, on_disk, without_extension)

    def _absolute(self, name: str) -> Path:
        return Path(os.path.normpath(absolute_file(self._service, name)))

    def _base_of(self, name: str, path: Path) -> Path:
        """Return the folder that a name was resolved in, so that a store keeps its source names."""
        parts = Path(os.path.normpath(name)).parts
        is_plain = parts and path.parts[-len(parts) :] == parts and not Path(name).is_absolute()
        return path.parents[len(parts) - 1] if is_plain else absolute_file(self._service, "")

    def _source(self, path: Path) -> str:
        """Return a path relative to the project where it can be, so that both can move together."""
        return _text(path.relative_to(self._base) if path.is_relative_to(self._base) else path)


def _text(path: PurePath | str) -> str:
    return str(well_formed(PurePath(path).as_posix()))


def _listed(text: str) -> list[str]:
    return [item.strip() for item in text.split(",") if item.strip()]
