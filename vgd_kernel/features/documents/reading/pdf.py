"""Reads PDF files by page with PDFium: text, scans, form values, comments and attachments."""

import ctypes
import math
import re
import threading
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing
from itertools import groupby
from typing import Any, NamedTuple

import pypdfium2 as pdfium
from pypdfium2 import raw

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading import ocr
from vgd_kernel.features.documents.reading.context import PROTECTED, ReadContext
from vgd_kernel.features.documents.reading.layout import Layout, Line, Span
from vgd_kernel.features.documents.reading.notation import (
    SUBSCRIPT,
    SUPERSCRIPT,
    join_hyphens,
    write_checkbox,
)

MIN_PICTURE_SHARE = 0.05
"""Pictures that cover less of a page are taken for logos."""

_TEXT_LAYER = 300
"""Characters on top of a picture that make it a background, rather than a stamped scan."""

_STAMP = 50
"""Characters that make a page a text page, unless images cover most of it."""

_OUTLINE_SEGMENTS = 100
"""Path segments on a page without text that may be letters converted to outlines."""

_LIGATURES = str.maketrans({"ﬀ": "ff", "ﬁ": "fi", "ﬂ": "fl", "ﬃ": "ffi", "ﬄ": "ffl"})
_RIGHT_TO_LEFT = re.compile("[\u0591-\u05ea\u0621-\u065f\u066e-\u06d3]+")
_IN_ORDER = re.compile("الله|ريال|(?!هللا|لاير).+[اأإآدذرزوةى]")
"""Ligatures whose order is certain, because their last letter never joins a following one."""

_NO_TEXT, _PICTURES, _UNDECODED = "no text", "unread images", "text that cannot be decoded"
_lock = threading.Lock()
"""PDFium is not thread-safe, even across documents."""


class Page(NamedTuple):
    """The extracted content of a page; `image` shows the `missing` parts, if OCR can run."""

    lines: list[Line]
    notes: list[str]
    missing: str = ""
    has_own_text: bool = False
    image: Any = None


def read_pdf(data: bytes, reading: ReadContext) -> list[Document]:
    """Return the pages that have text, counted from 1 as a viewer counts them.

    Raises:
        ValueError: It needs a password.
    """
    with _lock:
        try:
            pdf = pdfium.PdfDocument(data)
        except pdfium.PdfiumError as error:
            if error.err_code in (raw.FPDF_ERR_PASSWORD, raw.FPDF_ERR_SECURITY):
                raise ValueError(PROTECTED) from None
            raise
    try:
        with _lock:
            if pdf.get_formtype() == raw.FORMTYPE_XFA_FULL:
                reading.gaps.append("its XFA form was not read. Print it to a new PDF")
            else:
                pdf.init_forms()
            count = len(pdf)
            files = [pdf.get_attachment(at) for at in range(pdf.count_attachments())]
        documents = _pages(pdf, count, files, reading)
        for file in files:
            with _lock:
                name = file.get_name()
                try:
                    content = bytes(file.get_data())
                except pdfium.PdfiumError:
                    reading.gaps.append(f"attachment {name} is missing or damaged")
                    continue
            documents += reading.attachment(name, content)
    finally:
        with _lock:
            pdf.close()
    if not documents and not reading.gaps:
        raise ValueError("its pages contain no text. Run OCR on scanned files first")
    return documents


def _pages(pdf: Any, count: int, files: list[Any], reading: ReadContext) -> list[Document]:
    layout, remedy = Layout(), ocr.unavailable_reason(reading)
    gaps: dict[str, list[int]] = defaultdict(list)
    texts, places = [], []
    for number in range(1, count + 1):
        reading.progress(f"page {number:,} of {count:,}")
        try:
            with _lock, closing(pdf[number - 1]) as source:
                page = _page(source, files, False if remedy else reading.ocr)
        except pdfium.PdfiumError:
            gaps["damaged content"].append(number)
            continue
        lines, recognized = page.lines, []
        if page.image is not None:
            recognized = ocr.recognize(page.image, f"page {number}", reading)
            if recognized and page.missing == _UNDECODED:
                lines = []
            typed = "".join(map(_letters, lines))
            recognized = [line for line in recognized if _letters(line) not in typed]
            if not recognized and page.missing != _PICTURES:
                gaps[f"{page.missing}, and OCR found none"].append(number)
        elif page.missing:
            advice = "Set OCR to all to read them" if page.has_own_text else ""
            gaps[f"{page.missing}. {'. '.join(filter(None, (remedy, advice)))}"].append(number)
        texts.append("\n\n".join([layout.text(lines + recognized), *page.notes]).strip())
        places.append({"page": number} | ({"ocr": True} if recognized else {}))
    for what, numbers in gaps.items():
        listed = ", ".join(map(str, numbers))
        reading.gaps.append(
            f"pages {listed} have {what}" if numbers[1:] else f"page {listed} has {what}"
        )
    pages = zip(join_hyphens(texts), places, strict=True)
    return [{"text": text, "metadata": place} for text, place in pages if text]


def _letters(line: Line) -> str:
    return re.sub(r"\W", "", "".join(span.text for span in line)).lower()


def _page(page: Any, files: list[Any], mode: bool | str) -> Page:
    objects = list(page.get_objects())
    with closing(page.get_textpage()) as text:
        lines, undecoded = _lines(text.raw)
        missing, share = _unread(page, text, objects, bool(lines))
        length = text.count_chars()
    missing = _UNDECODED if undecoded > 0.2 else missing
    has_own_text = missing == _PICTURES and length >= (_STAMP if share < 0.5 else _TEXT_LAYER)
    notes = list(dict.fromkeys(_annotations(page, files)))
    if not missing or not mode or (has_own_text and mode != "all"):
        return Page(lines, notes, missing, has_own_text and mode != "all")
    for each in objects:
        if each.type == raw.FPDF_PAGEOBJ_TEXT and missing == _PICTURES:
            raw.FPDFPageObj_SetIsActive(each, False)
    scale = ocr.SIDE_PIXELS / max(page.get_size())
    with closing(page.render(scale, may_draw_forms=False, draw_annots=not notes)) as bitmap:
        return Page(lines, notes, missing, image=bitmap.to_pil().convert("RGB"))


def _unread(page: Any, text: Any, objects: list[Any], has_text: bool) -> tuple[str, float]:
    """Return what a page shows besides its text, and the share of the page that this covers."""
    pictures = [each for each in objects if each.type == raw.FPDF_PAGEOBJ_IMAGE]
    if not has_text:
        segments = sum(max(0, raw.FPDFPath_CountSegments(each)) for each in objects)
        return _NO_TEXT if pictures or segments > _OUTLINE_SEGMENTS else "", 1.0
    modes = map(raw.FPDFTextObj_GetTextRenderMode, objects)
    if not pictures or raw.FPDF_TEXTRENDERMODE_INVISIBLE in modes:  # a scanner's own OCR
        return "", 0.0
    area = 0.0
    for picture in pictures:
        box, form = picture.get_bounds(), picture.container
        while form is not None:
            box, form = form.get_matrix().on_rect(*box), form.container
        if len(text.get_text_bounded(*box)) < _TEXT_LAYER:
            area += (box[2] - box[0]) * (box[3] - box[1])
    share = area / math.prod(page.get_size())
    return _PICTURES if share >= MIN_PICTURE_SHARE else "", share


class Glyph(NamedTuple):
    """A character, placed along its own writing direction."""

    text: str
    left: float
    right: float
    baseline: float
    size: float
    space: str


def _glyphs(text: Any) -> Iterator[tuple[Glyph, bool]]:
    """Yield each character, and whether its font fails to say which one it is."""
    x, y, box, matrix = ctypes.c_double(), ctypes.c_double(), raw.FS_RECTF(), raw.FS_MATRIX()
    space = ""
    for at in range(raw.FPDFText_CountChars(text)):
        code = raw.FPDFText_GetUnicode(text, at)
        letter = chr(code) if code <= 0x10FFFF else "\0"
        if letter.isspace():
            space = " " if space == " " or letter not in "\r\n" else "\n"
            continue
        if code < 32:
            letter = "-" if raw.FPDFText_IsHyphen(text, at) else "\ufffd"
        raw.FPDFText_GetCharOrigin(text, at, x, y)
        raw.FPDFText_GetLooseCharBox(text, at, box)
        raw.FPDFText_GetMatrix(text, at, matrix)
        scale = math.hypot(matrix.a, matrix.b) or 1
        cos, sin = matrix.a / scale, matrix.b / scale
        left, baseline = x.value * cos + y.value * sin, y.value * cos - x.value * sin
        width = abs((box.right - box.left) * cos) + abs((box.top - box.bottom) * sin)
        size = abs(raw.FPDFText_GetFontSize(text, at)) * math.hypot(matrix.c, matrix.d)
        if size < width / 3:  # bitmap fonts have a scale of their own
            size = 2 * width
        is_unknown = 0xE000 <= code <= 0xF8FF or raw.FPDFText_HasUnicodeMapError(text, at) == 1
        yield Glyph(letter, left, left + width, baseline, size, space), is_unknown
        space = ""


def _in_reading_order(glyphs: list[Glyph]) -> Iterator[Glyph]:
    """Correct PDFium's order of Arabic and Hebrew letters.

    It reverses the letters of ligatures, unless a file has presentation forms or /ActualText, and
    it leaves some words of the files that Chromium prints in left-to-right order.
    """
    if not _RIGHT_TO_LEFT.search("".join(glyph.text for glyph in glyphs)):
        yield from glyphs
        return
    words: list[list[Glyph]] = []
    for _, group in groupby(glyphs, lambda glyph: glyph[1:4]):  # a ligature's letters share a box
        first, *others = letters = list(group)
        shape = first._replace(text="".join(each.text for each in letters)) if others else first
        if not _RIGHT_TO_LEFT.fullmatch(shape.text):
            words += ([letter] for letter in letters)
        elif words and not shape.space and _RIGHT_TO_LEFT.fullmatch(words[-1][0].text):
            words[-1].append(shape)
        else:
            words.append([shape])
    are_reversed = not any(_IN_ORDER.fullmatch(shape.text) for word in words for shape in word)
    for word in words:
        is_backward = word[0].right < word[-1].right and word[0].baseline == word[-1].baseline
        for at, shape in enumerate(reversed(word) if is_backward else word):
            is_doubtful = (are_reversed or is_backward) and not _IN_ORDER.fullmatch(shape.text)
            step = -1 if is_doubtful or _IN_ORDER.fullmatch(shape.text[::-1]) else 1
            yield shape._replace(text=shape.text[::step], space="" if at else word[0].space)


def _lines(text: Any) -> tuple[list[Line], float]:
    """Return the lines in the order of the file, and the share of undecodable characters."""
    lines: list[Line] = []
    base = last = Glyph("", 0, 0, math.inf, 0, "")
    glyphs = list(_glyphs(text))
    for glyph in _in_reading_order([glyph for glyph, _ in glyphs]):
        size, rise = max(base.size, glyph.size), glyph.baseline - base.baseline
        gap, letter = glyph.left - last.right, glyph.text
        is_vertical = not glyph.space and letter >= "\u3000" and abs(glyph.left - last.left) < size
        if not lines or (abs(rise) > 0.75 * size and not is_vertical):
            lines.append([Span(letter, glyph.left, glyph.right)])
            base = glyph
        elif glyph.left - lines[-1][-1].right > 1.1 * size:
            lines[-1].append(Span(letter, glyph.left, glyph.right))
            base = glyph
        else:
            is_smaller = glyph.size < 0.9 * base.size
            is_shifted = abs(rise) > 0.1 * size if is_smaller else rise > 0.25 * size
            if is_shifted and abs(gap) < size and glyph.size <= base.size and not is_vertical:
                letter = letter.join(SUPERSCRIPT if rise > 0 else SUBSCRIPT)
            else:
                if base.size < 0.9 * glyph.size and rise < -0.2 * size:  # a footnote's number
                    letter = letter if glyph.space == " " else f" {letter}"
                base = glyph
            is_apart = glyph.space == " " or (glyph.space and abs(gap) > 0.15 * size)
            span = lines[-1][-1]
            span.text += f" {letter.lstrip()}" if is_apart else letter
            span.left, span.right = min(span.left, glyph.left), max(span.right, glyph.right)
        last = glyph
    for line in lines:
        for span in line:
            paired = span.text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
            span.text = paired.translate(_LIGATURES)
    return lines, sum(is_unknown for _, is_unknown in glyphs) / max(len(glyphs), 1)


def _annotations(page: Any, files: list[Any]) -> Iterator[str]:
    """Yield form values and comments, and add attachments to `files`."""
    for at in range(raw.FPDFPage_GetAnnotCount(page)):
        annotation = raw.FPDFPage_GetAnnot(page, at)
        try:
            kind = raw.FPDFAnnot_GetSubtype(annotation)
            is_hidden = raw.FPDFAnnot_GetFlags(annotation) & raw.FPDF_ANNOT_FLAG_HIDDEN
            if is_hidden or kind in (raw.FPDF_ANNOT_LINK, raw.FPDF_ANNOT_POPUP):
                continue
            if kind == raw.FPDF_ANNOT_WIDGET:
                name, value = _field(page.formenv, annotation)
            else:
                name = "" if kind == raw.FPDF_ANNOT_FREETEXT else "Comment"
                value = _string(raw.FPDFAnnot_GetStringValue, annotation, b"Contents")
            if value:
                yield f"{name.rstrip(':')}: {value}" if name else value
            if file := raw.FPDFAnnot_GetFileAttachment(annotation):
                files.append(pdfium.PdfAttachment(file, page.pdf))
        finally:
            raw.FPDFPage_CloseAnnot(annotation)


def _field(form: Any, widget: Any) -> tuple[str, str]:
    kind = raw.FPDFAnnot_GetFormFieldType(form, widget) if form else -1
    if kind < 0:  # merging files often drops the form and leaves its widgets
        name, value = (_string(raw.FPDFAnnot_GetStringValue, widget, key) for key in (b"T", b"V"))
        return name, value
    name = _string(raw.FPDFAnnot_GetFormFieldAlternateName, form, widget)
    name = name or _string(raw.FPDFAnnot_GetFormFieldName, form, widget)
    value = _string(raw.FPDFAnnot_GetFormFieldValue, form, widget)
    if kind == raw.FPDF_FORMFIELD_CHECKBOX:
        value = write_checkbox(value not in ("", "Off"))
    elif kind in (raw.FPDF_FORMFIELD_COMBOBOX, raw.FPDF_FORMFIELD_LISTBOX):
        labels = [
            _string(raw.FPDFAnnot_GetOptionLabel, form, widget, at)
            for at in range(raw.FPDFAnnot_GetOptionCount(form, widget))
            if raw.FPDFAnnot_IsOptionSelected(form, widget, at)
        ]
        value = ", ".join(labels) or value
    elif raw.FPDFAnnot_GetFormFieldFlags(form, widget) & raw.FPDF_FORMFLAG_TEXT_PASSWORD:
        value = ""
    return name, value


def _string(function: Any, *arguments: Any) -> str:
    size = function(*arguments, None, 0)
    buffer = (ctypes.c_ushort * (size // 2))()
    function(*arguments, buffer, size)
    return "\n".join(bytes(buffer)[:-2].decode("utf-16-le", "replace").strip().splitlines())
