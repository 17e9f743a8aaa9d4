"""Recognizes text in images locally, with the models that RapidOCR bundles."""

from __future__ import annotations

import hashlib
import io
import threading
from collections.abc import Iterable
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading.context import ReadContext
from vgd_kernel.features.documents.reading.layout import Layout, Line, Span
from vgd_kernel.features.documents.reading.notation import join_hyphens
from vgd_kernel.system.host import disable_onnx_reports
from vgd_kernel.toolkit.python.libraries import install_command, no_wheel_advice

if TYPE_CHECKING:
    from PIL.Image import Image

SIDE_PIXELS = 2000
MIN_PIXELS = 40_000
"""A smaller image in a document is treated as an icon or a logo."""

MIN_CONFIDENCE = 0.8
MAX_CACHED = 5000

_lock = threading.Lock()
_cache: dict[bytes, tuple[list[Line], int]] = {}


def unavailable_reason(reading: ReadContext) -> str:
    """Return the instructions for enabling OCR; empty if it can run."""
    if not reading.ocr:
        return "Run OCR on scanned files and images by setting OCR to auto"
    if advice := no_wheel_advice("onnxruntime"):
        return f"OCR needs onnxruntime. {advice.removesuffix('.')}"  # callers end the sentence
    if find_spec("rapidocr") is None:
        return f"Run OCR on scanned files and images with {install_command('ocr')}"
    return ""


def recognize(image: Image, place: str, reading: ReadContext) -> list[Line]:
    """Return the lines in a picture; illegible ones are a gap at `place`."""
    reading.progress(f"OCR of {place}")
    key = hashlib.sha256(image.tobytes()).digest()
    with _lock:
        if key not in _cache:
            if len(_cache) >= MAX_CACHED:
                _cache.popitem()
            _cache[key] = _recognize(image)
        lines, illegible = _cache[key]
    if illegible:
        reading.gaps.append(f"OCR could not read {illegible} of the lines in {place}")
    return lines


@cache
def _engine() -> Any:
    disable_onnx_reports()
    import rapidocr

    # with explicit paths it never downloads a model
    folder = Path(rapidocr.__file__).with_name("models")
    models = {
        f"{task}.model_path": str(next(folder.glob(f"*_{task.lower()}_*.onnx")))
        for task in ("Det", "Cls", "Rec")
    }
    options = {
        "Global.log_level": "critical",
        "Global.text_score": 0.0,
        "EngineConfig.onnxruntime.intra_op_num_threads": 1,  # more threads spin on busy cores
    }
    return rapidocr.RapidOCR(params=models | options)


def _detect(image: Image) -> list[tuple[Any, str, float]]:
    result = _engine()(image, use_cls=False)
    if not getattr(result, "txts", None):
        return []
    return list(zip(result.boxes, result.txts, result.scores, strict=True))


def _legible_length(boxes: list[tuple[Any, str, float]]) -> int:
    """Return the number of characters in upright, legible lines."""
    return sum(
        len(text)
        for box, text, score in boxes
        if score >= MIN_CONFIDENCE and box[2, 0] - box[0, 0] > box[2, 1] - box[0, 1]
    )


def _recognize(image: Image) -> tuple[list[Line], int]:
    boxes = _detect(image)
    for angle in (180, 90, 270):  # the sheet may have been scanned in any direction
        if _legible_length(boxes) >= 0.7 * sum(len(text) for _, text, _ in boxes):
            break
        boxes = max(boxes, _detect(image.rotate(angle, expand=True)), key=_legible_length)
    legible = [(box, text) for box, text, score in boxes if score >= MIN_CONFIDENCE]
    lines: list[Line] = []
    bottom = -1.0
    for box, text in sorted(legible, key=lambda each: each[0][:, 1].mean()):
        if box[:, 1].mean() > bottom:
            lines.append([])
            bottom = box[2:, 1].mean()
        lines[-1].append(Span(text, float(box[:, 0].min()), float(box[:, 0].max())))
    return [sorted(line, key=lambda span: span.left) for line in lines], len(boxes) - len(legible)


def read_image(data: bytes, reading: ReadContext) -> list[Document]:
    """Return the text of a picture, or of each page of a TIFF file.

    Raises:
        ValueError: OCR cannot run, or finds no text.
    """
    from PIL import Image, ImageSequence

    if remedy := unavailable_reason(reading):
        raise ValueError(f"it is an image. {remedy}")
    documents = []
    with Image.open(io.BytesIO(data), formats=_FORMATS) as image:
        frames = ImageSequence.Iterator(image) if image.format == "TIFF" else [image]
        for number, frame in enumerate(frames, 1):
            if text := _text(frame, f"page {number}", reading):
                documents.append({"text": text, "metadata": {"page": number, "ocr": True}})
            else:
                reading.gaps.append(f"OCR found no text on page {number}")
    return documents


_FORMATS = ("PNG", "JPEG", "TIFF", "GIF", "BMP", "WEBP")


def picture_text(data: bytes, name: str, reading: ReadContext) -> str:
    """Return the text of a picture inside a document, or record the gap."""
    from PIL import Image

    try:
        with Image.open(io.BytesIO(data), formats=_FORMATS) as image:
            if image.width * image.height < MIN_PIXELS:
                return ""
            if not (remedy := unavailable_reason(reading)):
                return _text(image, f"picture {name}", reading)
            reading.gaps.append(f"its images were not read. {remedy}")
    except OSError, SyntaxError, ValueError, Image.DecompressionBombError:
        reading.gaps.append(f"picture {name} is a drawing, damaged or too large, and was not read")
    return ""


def read_pictures(pictures: Iterable[tuple[str, bytes]], reading: ReadContext) -> list[Document]:
    """Return a document for each named picture that has text."""
    return [
        {"text": text, "metadata": {"attachment": name, "ocr": True}}
        for name, data in pictures
        if (text := picture_text(data, name, reading))
    ]


def _text(image: Image, place: str, reading: ReadContext) -> str:
    from PIL import Image, ImageOps

    upright = ImageOps.exif_transpose(image).convert("RGBA")
    upright.thumbnail((SIDE_PIXELS, SIDE_PIXELS))
    paper = Image.new("RGB", (max(upright.width, 736), max(upright.height, 736)), "white")
    paper.paste(upright, mask=upright)  # the model would enlarge a smaller picture
    return join_hyphens([Layout().text(recognize(paper, place, reading))])[0]
