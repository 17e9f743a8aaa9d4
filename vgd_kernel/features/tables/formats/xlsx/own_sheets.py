"""Tells the sheets that a step may delete, when it replaces a whole workbook, from all others.

A report lists its sheets in the workbook's custom properties, which Excel and LibreOffice keep when
they save it. They go by title, so a sheet that someone has renamed or copied is theirs.
"""

import hashlib
import io
import zipfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from vgd_kernel.features.tables.formats.options import listed
from vgd_kernel.features.tables.formats.script_writing import is_locked_workbook
from vgd_kernel.features.tables.refusal import RefusalError

_PROPERTY = "VisualGridDev sheet "
_ADVICE = "Rename the file to keep it, or delete it to start anew."


def mark_sheets(book: Any, owners: Iterable[str]) -> None:
    """Record that all sheets of an XlsxWriter workbook belong to a step with these names."""
    digests = " ".join(hashlib.sha256(x.encode(errors="replace")).hexdigest()[:12] for x in owners)
    for sheet in book.worksheets():
        book.set_custom_property(_PROPERTY + sheet.name, digests)


def sheet_owners(file: Path | io.BytesIO, field: str) -> dict[str, set[str]]:
    """Return the recorded owners of each sheet by its title; no sheets if it is no workbook.

    Raises:
        RefusalError: It is a workbook whose sheets cannot be listed.
    """
    unreadable = "The existing workbook has a password, another format or is damaged, so its sheets"
    error = RefusalError(f"{unreadable} would be deleted. {_ADVICE}", field=field)
    if not zipfile.is_zipfile(file):
        if isinstance(file, Path) and is_locked_workbook(file):
            raise error
        return {}
    try:
        with zipfile.ZipFile(file) as archive:
            book, custom = "xl/workbook.xml", "docProps/custom.xml"
            sheets = ElementTree.fromstring(archive.read(book))  # noqa: S314 - expat limits entities
            xml = archive.read(custom) if custom in archive.namelist() else "<none/>"
            marks = {x.get("name"): "".join(x.itertext()) for x in ElementTree.fromstring(xml)}  # noqa: S314 - likewise
    except KeyError, ElementTree.ParseError, zipfile.BadZipFile:
        raise error from None
    titles = (sheet.get("name", "") for sheet in sheets.iterfind("{*}sheets/{*}sheet"))
    return {title: set(marks.get(_PROPERTY + title, "").split()) for title in titles}


def refuse_deletion(titles: list[str], cause: str, field: str) -> None:
    """Raise `RefusalError` if there are sheets that a write would delete without naming them."""
    if titles:
        sheets = f"{'sheets' if titles[1:] else 'sheet'} {listed(titles)}"
        text = f"{cause} would delete the {sheets}, which this step did not write. {_ADVICE}"
        raise RefusalError(text, field=field)


def refuse_foreign_sheets(old: Path, new: bytes, name: str) -> None:
    """Raise `RefusalError` unless a report's new workbook has or owns each sheet of the old one."""
    sheets = sheet_owners(io.BytesIO(new), "workbook")
    named, own = {title.casefold() for title in sheets}, set[str]().union(*sheets.values())
    stored = sheet_owners(old, "workbook").items()
    foreign = [x for x, owners in stored if x.casefold() not in named and not owners & own]
    refuse_deletion(foreign, f"Replacing {name}", "workbook")
