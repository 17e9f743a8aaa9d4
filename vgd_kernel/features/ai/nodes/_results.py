"""Converts the result of any kind of tool to the text and images that a model gets."""

import dataclasses
import datetime
import hashlib
import io
import re
from collections.abc import Mapping
from contextlib import suppress
from itertools import accumulate
from pathlib import PurePath
from typing import Any

from vgd_kernel.features.ai.nodes._turns import MAX_IMAGES, as_text, image_type, image_url
from vgd_kernel.model import UNDEFINED, Context
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.toolkit.llm.tools import (
    NO_RESULT,
    File,
    ToolResult,
    describe_path,
    media_type_of,
    shortened,
)
from vgd_kernel.toolkit.values.serialize import MAX_DEPTH, to_jsonable
from vgd_kernel.toolkit.values.table_values import (
    labeled_table,
    named_row,
    native_value,
    spelled_number,
)

MAX_RESULT_CHARS = 40_000
"""Characters of a result that the model reads: about 10,000 tokens."""

MAX_ROWS = MAX_RESULT_CHARS // 8
"""Rows of a table that are converted; no more can fit."""

_USELESS = re.compile(r"<[^\n]* at 0x[0-9a-fA-F]+>|naive plan: .*", re.S)
_DATA_URL = re.compile(r"data:image/(png|jpeg|gif|webp);base64,[A-Za-z0-9+/=]+")


class ResultReader:
    """Reads one tool result.

    Attributes:
        text: What the model reads.
        images: What the model sees, as content blocks by the labels that the text has for them.
        value: The result for ``msg.tools``, as JSON data with these labels.
    """

    def __init__(self, result: ToolResult, ctx: Context | None = None) -> None:
        """Convert a result; ``ctx`` finds the files that its paths name.

        Raises:
            FlowError: There are too many images, or one is too large.
        """
        self.images: dict[str, dict[str, str]] = {}
        self._ctx = ctx
        self._long_tables: list[tuple[int, Any]] = []  # the length, and the converted rows
        self._unreadable: set[str] = set()
        self._labels: dict[int, tuple[Any, str]] = {}  # a figure is drawn once
        self.value = to_jsonable(self._labeled(result.value, ()))
        parts = [*(result.parts or [result.value]), *result.images]
        texts = (as_text(_long_last(self._readable(part, ()))) for part in parts)
        text = "\n".join(filter(None, texts))
        self.text = shortened(text, MAX_RESULT_CHARS) if text.strip() else NO_RESULT
        if any(n > MAX_ROWS for n, _ in self._long_tables):  # not all characters were counted
            self.text = f"{text[:MAX_RESULT_CHARS]}\n[The rest is left out]"
        if len(text) > MAX_RESULT_CHARS:
            self.text += "".join(_table_note(text, *table) for table in self._long_tables)
            if ctx:
                cut = f"The model reads only {MAX_RESULT_CHARS:,} characters of a tool's result."
                ctx.log(f"{cut} Filter or summarize the result in the tool.", level="warn")

    def _labeled(self, value: Any, parents: tuple[int, ...]) -> Any:
        """Return a value with a label in place of each image."""
        if not isinstance(value, (dict, list, tuple)):
            is_series = hasattr(type(value), "to_frame")
            return self._label(value) or (labeled_table(value) if is_series else value)
        if id(value) in parents or len(parents) >= MAX_DEPTH:
            return value
        parents = (*parents, id(value))
        if isinstance(value, dict):
            return {key: self._labeled(item, parents) for key, item in value.items()}
        return [self._labeled(item, parents) for item in value]

    def _readable(self, value: Any, parents: tuple[int, ...]) -> Any:
        """Return a value as JSON data that keeps its labels, columns and fields."""
        if label := self._label(value):
            return label
        if value is None or value is UNDEFINED or isinstance(value, (str, int, float)):
            return spelled_number(value)
        if isinstance(value, PurePath) and self._ctx:
            return describe_path(value, self._ctx, str(value))
        if id(value) in parents or len(parents) >= MAX_DEPTH:
            return "[left out: nested too deeply]"
        parents = (*parents, id(value))
        if isinstance(value, (io.BytesIO, io.StringIO)):
            value = value.getvalue()
        if isinstance(value, (bytes, bytearray, memoryview)):
            value = File(data=bytes(value))
        if isinstance(value, File):
            return self._file(value)
        value = labeled_table(native_value(named_row(value), zone=None), keeps_numbers=True)
        if any(hasattr(type(value), name) for name in ("itertuples", "to_dicts", "column_names")):
            rows = self._readable(self._rows(value), parents)
            if len(value) > MAX_ROWS // 50:
                self._long_tables.append((len(value), rows))
            return rows
        value = self._unpacked(value)
        if isinstance(value, datetime.datetime):  # in its own zone, or without one
            return value.isoformat()
        if isinstance(value, Mapping):
            return {key: self._readable(item, parents) for key, item in value.items()}
        if isinstance(value, (list, tuple, set, frozenset)):
            return [self._readable(item, parents) for item in value]
        try:
            return to_jsonable(spelled_number(value), strict=True)
        except MessageError:
            return self._described(value)

    def _described(self, value: Any) -> str:
        """Return the text of a value that has no JSON form; an address or query plan is useless."""
        kind = type(value).__name__
        texts = [str(value)] if kind in ("Period", "Interval") else [repr(value), str(value)]
        if text := next((each for each in texts if not _USELESS.fullmatch(each)), ""):
            return text
        if self._ctx and kind not in self._unreadable:
            self._unreadable.add(kind)
            self._ctx.log(
                f"A tool returned a {kind}, which a model cannot read. Return text, a dict, a "
                "list or a table.",
                level="warn",
            )
        return f"[left out: a {kind}, which has no readable form]"

    def _unpacked(self, value: Any) -> Any:
        """Return an array as its items, and a record as its fields."""
        kind = type(value)
        if dataclasses.is_dataclass(kind):
            return {field.name: getattr(value, field.name) for field in dataclasses.fields(kind)}
        for method in ("model_dump", "_asdict", "tolist", "to_list"):
            if hasattr(kind, method):
                return getattr(value, method)()
        return value

    def _rows(self, table: Any) -> Any:
        """Return the rows of a pandas, polars or Arrow table; without any, its columns."""
        is_arrow = hasattr(type(table), "column_names")
        if not len(table):
            return {"columns": list(table.column_names if is_arrow else table.columns), "rows": []}
        if is_arrow:
            return table[:MAX_ROWS].to_pylist()
        head = table.head(MAX_ROWS)
        if hasattr(type(head), "to_dicts"):
            return head.to_dicts()
        names, rows = list(map(str, head.columns)), head.itertuples(index=False, name=None)
        return [dict(zip(names, row, strict=True)) for row in rows]

    def _file(self, file: File) -> str:
        """Return a file's name, type and size, and its content if that is text or an image."""
        content = self._label(file.data)
        if not content and file.data is not None and not media_type_of(file.data):
            with suppress(FlowError):  # it is not text
                content = "" if "\0" in (text := as_text(file.data)) else text
        if content and not (file.name or file.url):
            return content
        about = file.facts()
        return f"[file: {about}]\n{content}" if content else f"[file: {about}; content not shown]"

    def _label(self, value: Any) -> str:
        """Attach an image and return its label; empty for any other value."""
        if id(value) in self._labels:
            return self._labels[id(value)][1]
        if not (image := _as_image(value)):
            return ""
        url = image_url(image)
        label = f"[image {hashlib.sha256(url.encode()).hexdigest()[:8]}]"
        mime_type, _, data = url.removeprefix("data:").partition(";base64,")
        self.images[label] = {"type": "image", "mime_type": mime_type, "base64": data}
        if len(self.images) > MAX_IMAGES:
            raise FlowError(f"The tool ran, but returned more than {MAX_IMAGES} images.")
        self._labels[id(value)] = value, label
        return label


def _long_last(value: Any) -> Any:
    """Put the long fields of a record last if it will be shortened, so that a total survives."""
    if not isinstance(value, dict) or len(as_text(value)) <= MAX_RESULT_CHARS:
        return value
    fields = sorted(value.items(), key=lambda item: max(len(str(item[1])), 1000))
    return {key: _long_last(item) for key, item in fields}


def _table_note(text: str, length: int, rows: Any) -> str:
    """Return a note on how many whole rows of a table are in the shortened text."""
    ends = accumulate((len(as_text(row)) + 2 for row in rows), initial=text.find(as_text(rows)) - 1)
    shown = sum(end <= MAX_RESULT_CHARS for end in list(ends)[1:])
    return f"\n[The whole table has {length} rows; {shown} are shown]"


def _as_image(value: Any) -> Any:
    """Return the bytes or the data URL of an image; None for any other value."""
    if isinstance(value, str):
        return value if _DATA_URL.fullmatch(value) else None
    if hasattr(type(value), "savefig"):  # Matplotlib
        value.savefig(file := io.BytesIO(), format="png")
        return file.getvalue()
    if hasattr(type(value), "_repr_png_"):  # Pillow
        value = value._repr_png_()
    return value if image_type(value) else None
