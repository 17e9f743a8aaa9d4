"""Changes the cells of one sheet of a workbook, and copies the other sheets byte for byte.

Loading and saving with openpyxl would drop the results of formulas, shapes and details of charts.
So openpyxl writes the new sheet into a workbook of its own, from which the rows are moved over.
"""

from __future__ import annotations

import hashlib
import io
import itertools
import re
import zipfile
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any
from xml.parsers.expat import ExpatError

import pandas as pd

from vgd_kernel.features.tables.formats.appending import in_order_of
from vgd_kernel.features.tables.formats.cells import text_of
from vgd_kernel.features.tables.formats.options import TableError, listed, quoted
from vgd_kernel.features.tables.formats.script_writing import EXCEL_ROWS, write_workbook
from vgd_kernel.features.tables.formats.xlsx.areas import LINKED_AREAS
from vgd_kernel.features.tables.formats.xlsx.notes import Notes
from vgd_kernel.features.tables.formats.xlsx.own_sheets import refuse_deletion, sheet_owners
from vgd_kernel.features.tables.formats.xlsx.package import (
    BOOK,
    LINKS,
    RELATIONS,
    STYLES,
    TYPES,
    UNSUPPORTED,
    Package,
    element,
    format_id,
    number_formats,
    style_index,
)
from vgd_kernel.features.tables.formats.xlsx.ranges import fit_formulas
from vgd_kernel.features.tables.formats.xlsx.references import Box
from vgd_kernel.features.tables.formats.xlsx.stale_results import remove_stale_results
from vgd_kernel.features.tables.formats.xlsx.templates import TemplateSheet
from vgd_kernel.features.tables.formats.xlsx.worksheet import NO_DATA, Worksheet
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.features.tables.steps.table import literal

if TYPE_CHECKING:
    from vgd_kernel.features.tables.formats.writing import Style

_SHEET_TYPE = "application/vnd.openxmlformats-officedocument.spreadsheetml.worksheet+xml"
_OF_OLD_CELLS = re.compile(r"(?s)<(mergeCells|hyperlinks|autoFilter)\b[^>]*?(?:/>|>.*?</\1>)")


def write_sheet(
    frame: pd.DataFrame, old: Path, path: Path, style: Style, codes: Mapping[str, str]
) -> list[str]:
    """Write the old workbook, or a template, with one new or changed sheet; return warnings.

    Args:
        style: The settings without defaults.
        codes: The number formats, by column.

    Raises:
        ValueError: That would damage the workbook.
    """
    exists = old.exists() and old.stat().st_size > 0
    if exists and not zipfile.is_zipfile(old) and (style.sheet or style.appends):
        raise ValueError("it is not an xlsx workbook, or has a password. Choose another file")
    source, notes = _start_of(old, style)
    title, warnings = title_for(style.sheet, notes.titles), list[str]()
    if title != style.sheet:
        remark = " (with the final space)" if title.endswith(" ") else ""
        warnings.append(
            f'The sheet is named "{title}"{remark}, '
            "because Excel allows 31 characters, ignores case and forbids \\ / * ? : [ ]. "
            "Choose another name."
        )
    try:
        if source is None:
            write_workbook(frame, path, title or "Sheet1", formats=codes)
            notes.place(style.sheet, title or "Sheet1", style.earlier_sheets, [])
        else:
            warnings += _change(frame, source, path, title, style, codes, notes)
    except (LookupError, ExpatError, UnicodeDecodeError, zipfile.BadZipFile) as error:
        raise ValueError(UNSUPPORTED) from error
    notes.titles[style.sheet] = title
    notes.save(path)
    return warnings


def _start_of(old: Path, style: Style) -> tuple[Path | None, Notes]:
    """Return the workbook to change, if there is one, and its notes.

    A file that has started from the same template is continued, so that several steps can fill it.

    Raises:
        RefusalError: Starting anew would delete sheets or rows that this run does not write.
    """
    notes, stored = Notes.of(old), [*sheet_owners(old, "path")]
    existing = old if stored else None
    if not style.template or (existing and style.appends):
        return existing, notes
    template = Path(style.template)
    digest = _template_digest(template)
    if notes.template == digest:
        return existing, notes
    if existing and template.samefile(existing):
        return template, replace(notes, template="")
    copied = [*sheet_owners(template, "template")]

    def keys(*names: str) -> set[str]:
        unnamed = copied[0] if len(copied) == 1 else "Sheet1"
        return {(title_for(name, notes.titles) if name else unnamed).casefold() for name in names}

    own = keys(style.sheet, *style.run_sheets) | ({"sheet1"} if not style.sheet else set())
    filled = keys(*notes.titles, *style.appended_sheets)
    new, earlier = ({x.casefold() for x in titles} for titles in (copied, notes.copied))
    own |= (new - filled) | (earlier - new)
    lost = [title for title in stored if title.casefold() not in own]
    refuse_deletion(lost, f"Starting the workbook anew from {template.name}", "template")
    return template, Notes(template=digest, copied=copied)


def _template_digest(template: Path) -> str:
    try:
        data = template.read_bytes()
    except OSError as error:
        text = f"Could not read the template {template}: {error.strerror}."
        raise TableError(text, field="template") from None
    if not zipfile.is_zipfile(io.BytesIO(data)):
        text = f"The template {template.name} is not an xlsx workbook, or has a password."
        raise TableError(text, field="template")
    return hashlib.sha256(data).hexdigest()


def _change(
    frame: pd.DataFrame,
    source: Path,
    path: Path,
    title: str,
    style: Style,
    codes: Mapping[str, str],
    notes: Notes,
) -> list[str]:
    """Write ``source`` with the table in one of its sheets to ``path``; return warnings."""
    book = Package(source)
    sheets = book.sheets()
    if not (title or style.appends or style.template) and [*sheets] == ["Sheet1"]:
        write_workbook(frame, path, "Sheet1", formats=codes)
        notes.template, notes.extents = "", {}
        return []
    template = Package(Path(style.template)) if style.template else None
    if template and b"macroEnabled" in template.parts[TYPES]:
        text = "The template has macros, which an .xlsx file cannot hold. Save it as .xlsx."
        raise TableError(text, field="template")
    template_sheets = template.sheets() if template else {}
    title = title or _default_title([*(template_sheets or sheets)], style)
    title = next((each for each in sheets if each.casefold() == title.casefold()), title)
    warnings, changed = list[str](), list[Box]()
    if title not in sheets:
        position = notes.place(style.sheet, title, style.earlier_sheets, [*sheets])
        _add_sheet(book, title, _sheet_xml(book, frame, codes, title), position)
    elif template and title in template_sheets:
        changed, warnings = _fill_template(
            frame, book, template, source, title, style, codes, notes
        )
    else:
        header = _first_row(source, title) if style.appends else []
        frame = in_order_of(frame, header) if header else frame
        first = _fill(book, sheets[title], frame, codes, appends=bool(header))
        changed.append(Box(title.lower(), top=first))
        notes.extents.pop(title.lower(), None)
    if changed:
        warnings += remove_stale_results(book, title, changed, refreshes_pivots=bool(template))
    _recalculate_on_load(book)
    for entry in book.find(TYPES, "Override"):  # an .xltx file differs only in this type
        kind = entry.getAttribute("ContentType")
        entry.setAttribute("ContentType", kind.replace(".template.main", ".sheet.main"))
    book.save(path)
    return warnings


def _fill_template(
    frame: pd.DataFrame,
    book: Package,
    template: Package,
    source: Path,
    title: str,
    style: Style,
    codes: Mapping[str, str],
    notes: Notes,
) -> tuple[list[Box], list[str]]:
    """Write the table into a sheet of the template; return the changed cells, and warnings."""
    key, part, changed = title.lower(), book.sheets()[title], list[Box]()
    is_copy = notes.template == _template_digest(Path(style.template))
    known = notes.extents.get(key)
    if not is_copy:  # it is its own template, or rows are appended after someone has saved it
        template, notes.template = Package(source), ""
    elif not style.appends:
        source, known = Path(style.template), None
        for each in (part, *template.linked(part, *LINKED_AREAS)):
            book.put(each, template.parts[each])
        # its formulas now have the results from before the other sheets were written
        for other in {x.lower() for x in notes.titles.values() if x} | notes.extents.keys():
            if other != key:
                extent = notes.extents.get(other)
                changed += extent.changed(other, extent.top) if extent else [Box(other)]
    sheet = TemplateSheet(book, title, _grid(source, title), list(frame.columns), known)
    changed += sheet.fill(Worksheet(_sheet_xml(book, frame, codes)), codes, appends=style.appends)
    notes.extents[key] = sheet.extent._replace(end=known.end) if known else sheet.extent
    extents = notes.extents if is_copy else {key: sheet.extent}
    return changed, fit_formulas(template, book, extents, title)


def title_for(name: str, titles: dict[str, str]) -> str:
    """Return a valid sheet title that differs from those used for other names, ignoring case."""
    taken = {title.casefold() for title in titles.values()}
    endings = itertools.chain([""], (f" ({number})" for number in itertools.count(2)))
    valid = re.sub(r"[\\/*?:\[\]]", "_", name)
    candidates = (valid[: 31 - len(ending)] + ending for ending in endings)
    return titles.get(name) or next(each for each in candidates if each.casefold() not in taken)


def _default_title(titles: list[str], style: Style) -> str:
    """Return the sheet of a step that names none. It replaces no sheet that has a name."""
    if len(titles) == 1 and (style.appends or style.template):
        return titles[0]
    if "sheet1" in map(str.casefold, titles):
        return "Sheet1"
    labels = {"Sheet1": "Add a sheet"}
    if len(titles) == 1:
        labels[titles[0]] = f"Replace the sheet {quoted(titles[0])}"
    remedies = (Remedy(text, f"sheet={literal(x)}", {"sheet": x}) for x, text in labels.items())
    text = f"The step names no sheet, and the workbook has {listed(titles)}."
    raise RefusalError(f"{text} Name the sheet to write.", *remedies, field="sheet")


def _grid(path: Path, title: str) -> list[list[str]]:
    """Return the text of a sheet's cells, from A1."""
    return [list(map(text_of, row)) for row in _rows(path, title)]


def _rows(path: Path, title: str) -> list[list[Any]]:
    from python_calamine import CalamineWorkbook

    with path.open("rb") as file, CalamineWorkbook.from_filelike(file) as book:
        sheet = book.get_sheet_by_name(title, load_merged_cells=False)
        return sheet.to_python(skip_empty_area=False)


def _first_row(path: Path, title: str) -> list[str]:
    rows = _rows(path, title)
    names = next(([text_of(cell) for cell in row] for row in rows if {*row} != {""}), [])
    while names and not names[-1]:
        names.pop()
    return names


def _sheet_xml(
    book: Package, frame: pd.DataFrame, codes: Mapping[str, str], title: str = "Sheet1"
) -> str:
    """Return a table as a sheet whose styles and dates are those of this workbook."""
    from openpyxl.utils.datetime import MAC_EPOCH

    flags = {each.getAttribute("date1904") for each in book.find(BOOK, "workbookPr")}
    epoch = MAC_EPOCH if flags & {"1", "true"} else None
    write_workbook(frame, data := io.BytesIO(), title, epoch, formats=codes)
    own = Package(data)
    own_codes, styles = number_formats(own), []
    for style in own.find(STYLES, "cellXfs")[0].childNodes:
        if code := own_codes.get(int(style.getAttribute("numFmtId"))):
            style.setAttribute("numFmtId", str(format_id(book, code)))
        if font := int(style.getAttribute("fontId")):
            style.setAttribute("fontId", style_index(book, "fonts", own.find(STYLES, "font")[font]))
        styles.append(style_index(book, "cellXfs", style))
    xml = own.parts["xl/worksheets/sheet1.xml"].decode().replace(' tabSelected="1"', "", 1)
    return re.sub(r'(<c [^>]*?\bs=")(\d+)', lambda cell: cell[1] + styles[int(cell[2])], xml)


def _add_sheet(book: Package, title: str, xml: str, position: int) -> None:
    first = max([0, *(int(s.getAttribute("sheetId")) for s in book.find(BOOK, "sheet"))]) + 1
    ids = {link.getAttribute("Id") for link in book.find(LINKS, "Relationship")}
    id = next(f"rId{n}" for n in itertools.count(1) if f"rId{n}" not in ids)
    parts = (f"xl/worksheets/sheet{n}.xml" for n in itertools.count(first))
    part = next(name for name in parts if name not in book.parts)
    sheets = book.find(BOOK, "sheet")
    following = sheets[position] if position < len(sheets) else None
    book.parts[part] = xml.encode()
    link = {"xmlns:r": RELATIONS, "r:id": id}
    element(book.find(BOOK, "sheets")[0], "sheet", following, name=title, sheetId=first, **link)
    links, types = book.find(LINKS, "Relationships")[0], book.find(TYPES, "Types")[0]
    element(links, "Relationship", Id=id, Type=f"{RELATIONS}/worksheet", Target=part[3:])
    element(types, "Override", PartName=f"/{part}", ContentType=_SHEET_TYPE)


def _fill(
    book: Package, part: str, frame: pd.DataFrame, codes: Mapping[str, str], *, appends: bool
) -> int:
    """Replace or extend the cells of a sheet, and return the first changed row.

    Its charts and settings stay.
    """
    sheet, fresh = book.sheet(part), Worksheet(_sheet_xml(book, frame, codes))
    if not sheet.is_readable:
        raise ValueError(UNSUPPORTED)
    head, _, tail = sheet.frame.partition(NO_DATA)
    rows, last = fresh.rows, 1
    if appends:
        filled = (x for x, row in reversed(sheet.rows.items()) if row.kinds(row.cells))
        last = next(filled)
        if last + len(frame) > EXCEL_ROWS + 1:
            raise ValueError(f"the sheet would exceed {EXCEL_ROWS:,} rows. Use Parquet or CSV")
        new = {number + last - 1: row for number, row in rows.items() if number > 1}
        rows = {number: row for number, row in sheet.rows.items() if number <= last} | new
    else:  # old widths would show ### for dates, or hide a column
        widths = "".join(re.findall(r"<cols>.*?</cols>", fresh.frame))
        head, tail = re.sub(r"(?s)<cols>.*</cols>", "", head) + widths, _OF_OLD_CELLS.sub("", tail)
        sheet.has_formulas = False
    _resize_table(book, part, frame, last + len(frame))
    sheet.frame = re.sub(r"<dimension\b[^>]*>(?:</dimension>)?", "", head) + NO_DATA + tail
    sheet.rows, sheet.is_changed = rows, True
    return last + 1 if appends else 1


def _resize_table(book: Package, part: str, frame: pd.DataFrame, last: int) -> None:
    """Let an Excel table on the sheet end at the last row, if it has the same columns."""
    for target in (*book.linked(part, "table"), *book.linked(part, "pivotTable")):
        names = [each.getAttribute("name") for each in book.find(target, "tableColumn")]
        areas = [*book.find(target, "table"), *book.find(target, "autoFilter")]
        if (
            names != list(frame.columns)
            or not areas[0].getAttribute("ref").startswith("A1:")
            or areas[0].getAttribute("totalsRowCount") not in ("", "0")
        ):
            raise ValueError(
                "the sheet has a pivot table, or an Excel table with another layout. Choose "
                "another sheet"
            )
        for area in areas:
            area.setAttribute("ref", re.sub(r"\d+$", str(max(last, 2)), area.getAttribute("ref")))


def _recalculate_on_load(book: Package) -> None:
    """Ask for fresh results, and drop the list of cells with formulas, which Excel rebuilds."""
    before = ("sheets", "functionGroups", "externalReferences", "definedNames")
    last = [each for tag in before for each in book.find(BOOK, tag)][-1]
    (settings,) = book.find(BOOK, "calcPr") or [
        element(last.parentNode, "calcPr", last.nextSibling)
    ]
    settings.setAttribute("fullCalcOnLoad", "1")
    book.parts.pop("xl/calcChain.xml", None)
    for entry in (*book.find(LINKS, "Relationship"), *book.find(TYPES, "Override")):
        if "calcChain.xml" in entry.toxml():
            entry.parentNode.removeChild(entry)
