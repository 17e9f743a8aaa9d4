"""Reads files and URLs into documents: detects the format, and calls the reader for it.

It implements `DocumentReader`, so it also lists folders and decodes text files.
"""

import os
import re
import unicodedata
from collections.abc import Callable, Sequence
from pathlib import Path, PurePosixPath
from pkgutil import resolve_name
from typing import Literal, NamedTuple

from vgd_kernel.features.documents.model import NO_EXTENSION, Document, Listing
from vgd_kernel.features.documents.reading import pages, tables, text_formats
from vgd_kernel.features.documents.reading.context import ReadContext
from vgd_kernel.features.documents.reading.notation import write_scripts
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.encodings import detect_encoding, marked_encoding
from vgd_kernel.toolkit.python.libraries import install_command
from vgd_kernel.toolkit.runtime.path_files import is_hidden, is_included
from vgd_kernel.toolkit.security.confinement import SandboxError
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard
from vgd_kernel.toolkit.values.well_formed import well_formed

MAX_BYTES = 100 * 2**20
MAX_FILES = 100_000

_SUFFIXES = {
    "text": "txt text",
    "markdown": "md markdown",
    "rst": "rst",
    "html": "html htm xhtml",
    "pdf": "pdf",
    "word": "docx docm dotx doc odt rtf",
    "presentation": "pptx pptm ppsx ppt pps odp",
    "excel": "xlsx xlsm xlsb xls ods",
    "notebook": "ipynb",
    "csv": "csv tsv",
    "json": "json jsonl ndjson",
    "epub": "epub",
    "mail": "eml mht mhtml",
    "mailbox": "mbox",
    "outlook": "msg",
    "picture": "png jpg jpeg tif tiff bmp gif webp",
}
FORMATS = {f".{suffix}": format for format, each in _SUFFIXES.items() for suffix in each.split()}
"""The suffixes that are loaded from a folder by default; any other file is read as text."""

_MEDIA_TYPES = {
    "text/html": "html",
    "application/xhtml+xml": "html",
    "text/markdown": "markdown",
    "text/csv": "csv",
    "application/json": "json",
    "application/x-ndjson": "json",
    "application/epub+zip": "epub",
    "application/vnd.ms-outlook": "outlook",
    "message/rfc822": "mail",
    "image/png": "picture",
    "image/jpeg": "picture",
    "image/tiff": "picture",
}
_OFFICE = ("word", "presentation", "excel")
_BINARY_READERS = {
    **dict.fromkeys(_OFFICE, "office:read_office"),
    "pdf": "pdf:read_pdf",
    "epub": "epub:read_epub",
    "mail": "mail:read_mail",
    "mailbox": "mail:read_mailbox",
    "outlook": "mail:read_outlook",
    "picture": "ocr:read_image",
}
"""Imported when the first such file is read."""

_UNKNOWN_TYPE = "unknown file type. To read it as text, add its pattern to Files"
_CLUTTER = re.compile(r"(?i)(\.(tmp|part|crdownload)|~|-wal|-shm|^thumbs\.db|^desktop\.ini)$")
_TEXT_READERS = {
    "text": text_formats.read_plain,
    "markdown": text_formats.read_markdown,
    "rst": text_formats.read_rst,
    "notebook": text_formats.read_notebook,
}


_ANSI_COLORS = re.compile(r"\x1b\[[\d;]*m")
_BINARY = "it contains binary data instead of text"
_CONTROLS = re.compile(r"[\0-\x08\x0e-\x1f]")


class Reader:
    """Implements `vgd_kernel.features.documents.model.DocumentReader`."""

    def files(self, folder: Path, patterns: Sequence[str]) -> list[Path]:
        return self.listing(folder, folder, patterns).files

    def listing(self, root: Path, path: Path, patterns: Sequence[str]) -> Listing:
        """See `DocumentReader`; a folder that cannot be listed is never taken for an empty one."""
        listing = Listing([], [], {}, [each for each in path.parents if _is_mount(each)])
        exclusions = [pattern for pattern in patterns if pattern.startswith("!")]
        chosen = self.with_formats(patterns)
        waiting = [path] if _exists(path) else []
        while waiting:
            entry, reason = waiting.pop(), ""
            relative = entry.relative_to(root)
            is_folder = os.path.isdir(entry)  # noqa: PTH112 - pathlib raises without permission
            is_wanted = is_included(relative / "_" if is_folder else relative, ["*", *exclusions])
            if not is_folder:
                if entry == root or is_included(relative, chosen):
                    listing.files.append(entry)
                    if len(listing.files) > MAX_FILES:
                        raise FlowError(
                            f"{path} has more than {MAX_FILES:,} documents. Load it in smaller "
                            "batches."
                        )
                    continue
                if len(exclusions) == len(patterns) and not _CLUTTER.search(entry.name):
                    reason = _UNKNOWN_TYPE if entry.suffix else NO_EXTENSION
            elif entry != root and entry.is_symlink():
                reason = "links to folders are not followed. Load that folder separately"
            elif not any(map(is_hidden, relative.parts)):
                try:
                    waiting += entry.iterdir()
                except OSError as error:
                    if entry == path:
                        raise FlowError(f"Could not list {entry}: {error.strerror}.") from None
                    reason = f"the folder cannot be listed ({error.strerror})"
                else:
                    listing.mounts.extend(filter(_is_mount, [entry]))
                    continue
            listing.others.append(entry)
            if reason and is_wanted:
                listing.skipped[entry] = reason
        listing.files.sort()
        listing.others.sort()
        return listing

    def with_formats(self, patterns: Sequence[str]) -> tuple[str, ...]:
        has_choice = any(not pattern.startswith("!") for pattern in patterns)
        return (*patterns, *(f"*{suffix}" for suffix in FORMATS if not has_choice))

    def read(
        self,
        source: Path | str | bytes,
        *,
        name: str,
        encoding: str,
        columns: Sequence[str],
        guard: Guard = NO_GUARD,
        ocr: bool | Literal["all"] = True,
        on_gap: Callable[[str], object] | None = None,
        on_progress: Callable[[str], object] | None = None,
    ) -> list[Document]:
        """See `DocumentReader`; metadata has ``encoding`` where that was guessed."""
        reading = ReadContext(_convert, on_progress or (lambda _: None), encoding, columns, ocr)
        try:
            if isinstance(source, str):
                from vgd_kernel.features.documents.reading.download import download

                data, media_type, named = download(source, MAX_BYTES, guard)
                reading.encoding = encoding or named
                documents = _convert(name.partition("?")[0], data, reading, media_type)
            else:
                documents = _convert(name, _bytes_of(source), reading)
        except SandboxError:
            raise
        except OSError as error:
            raise FlowError(f"Could not read {name}: {error.strerror or error}.") from None
        except ValueError as error:
            raise FlowError(f"Could not read {name}: {well_formed(str(error))}.") from None
        for document in documents:
            document["text"] = _tidy(document["text"])
            for key in document["metadata"].keys() & {"heading", "attachment"} - set(columns):
                document["metadata"][key] = write_scripts(well_formed(document["metadata"][key]))
        if on_gap:
            for gap in dict.fromkeys(reading.gaps):
                on_gap(well_formed(gap))
        return documents


def _convert(name: str, data: bytes, reading: ReadContext, media_type: str = "") -> list[Document]:
    """Return the documents of a file or an attachment.

    Raises:
        ValueError: None of it can be read; says why.
    """
    format = _format(name, data, media_type)
    try:
        documents = _documents(data, format, reading)
    except ModuleNotFoundError as error:
        raise ValueError(
            f"{error.name} is not installed. Run {install_command('vectors')}"
        ) from None
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    except BaseException as error:  # parsers raise anything for a damaged file, and Rust panics
        if not isinstance(error, Exception) and type(error).__name__ != "PanicException":
            raise
        reason = str(error)[:300].rstrip(".")
        if type(error) is not ValueError:
            reason = f"it is corrupted or is not a {format} file ({reason or type(error).__name__})"
        raise ValueError(reason) from None
    if reading.gaps and not documents:
        raise ValueError("; ".join(dict.fromkeys(reading.gaps)))
    return documents


def _format(name: str, data: bytes, media_type: str) -> str:
    """Return a file's format; its content takes precedence over its name."""
    format = FORMATS.get(PurePosixPath(name).suffix.lower(), "text")
    if (format, media_type) != ("notebook", "application/json"):
        format = _MEDIA_TYPES.get(media_type, format)
    if data.startswith(b"%PDF-"):
        return "pdf"
    if data.startswith((b"PK\3\4", b"\xd0\xcf\x11\xe0", b"{\\rtf")):
        if b"application/epub+zip" in data[:100]:
            return "epub"
        return format if format in (*_OFFICE, "epub", "outlook") else "word"
    if data.startswith((b"\x89PNG\r\n", b"\xff\xd8\xff")):
        return "picture"
    if format in _OFFICE and data.startswith((b"MIME-Version:", b"Date:", b"Message-ID:")):
        return "mail"  # web applications export pages under Office's suffixes
    is_page = format in _OFFICE and re.search(rb"(?i)<(html|table)\b", data[:500])
    return "html" if is_page else format


def _exists(path: Path) -> bool:
    try:
        path.lstat()
    except FileNotFoundError, NotADirectoryError:
        return False
    except OSError as error:
        raise FlowError(f"Could not read {str(path)[:300]}: {error.strerror}.") from None
    return True


def _is_mount(path: Path) -> bool:
    return os.path.ismount(os.path.realpath(path))


def _tidy(text: str) -> str:
    """Normalize invisible differences, which would change the text's hash."""
    text = unicodedata.normalize("NFC", well_formed(text)).replace("\xa0", " ")
    text = re.sub("\xad\n?|\0", "", write_scripts(_ANSI_COLORS.sub("", text)))
    return "\n".join(line.rstrip() for line in text.split("\n"))


def _bytes_of(source: Path | bytes) -> bytes:
    size = len(source) if isinstance(source, bytes) else source.stat().st_size
    if size > MAX_BYTES:
        raise ValueError(f"it is {size >> 20} MB; the limit is {MAX_BYTES >> 20} MB. Split it")
    if isinstance(source, bytes):
        return source
    if not source.is_file():
        raise ValueError("it is not a regular file")
    return source.read_bytes()


def _documents(data: bytes, format: str, reading: ReadContext) -> list[Document]:
    documents: list[Document]
    if reader := _BINARY_READERS.get(format):
        return list(resolve_name(f"{__package__}.{reader}")(data, reading))
    declared = pages.declared_encoding(data) if format == "html" else ""
    text, guess = decode(data, reading.encoding or declared)
    if format == "html":
        documents = pages.read_html(text, reading)
    elif format == "csv":
        documents = tables.read_separated(text, reading.columns)
    elif format == "json":
        documents = text_formats.read_json(text, reading.columns, reading.gaps)
    else:
        documents = _TEXT_READERS[format](text)
    if guess:
        for document in documents:
            document["metadata"]["encoding"] = guess
    return documents


class Decoded(NamedTuple):
    r"""A text with ``\n`` as its line end, and its encoding if that had to be guessed."""

    text: str
    guess: str


def decode(data: bytes, encoding: str = "") -> Decoded:
    """Decode a text file; a byte order mark takes precedence over the given encoding.

    Raises:
        ValueError: It is not text, or not in that encoding.
    """
    declared = marked_encoding(data) or encoding
    encoding = declared or detect_encoding(data)
    try:
        text = data.decode(encoding)
    except LookupError:
        raise ValueError(f'unknown encoding "{encoding}". Use a name such as cp1252') from None
    except UnicodeDecodeError as error:
        if not declared and b"\0" in data:
            raise ValueError(_BINARY) from None
        raise ValueError(
            f"byte {error.start} is not valid {error.encoding}. Set the encoding"
        ) from None
    text = _ANSI_COLORS.sub("", text.rstrip("\0\x1a").lstrip("\ufeff"))
    if "\0" in text:
        if len(_CONTROLS.findall(text, 0, 8192)) > 2:
            raise ValueError(_BINARY)
        text = text.replace("\0", "")  # a stray one, as exports of databases have
    guess = "" if declared or encoding.startswith("utf") else encoding
    return Decoded(text.replace("\r\n", "\n").replace("\r", "\n"), guess)
