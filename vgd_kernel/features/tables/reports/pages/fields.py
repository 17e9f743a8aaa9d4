"""The fields of a form, and the parsing of what visitors enter and upload."""

import datetime
import math
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Literal, Self

from pydantic import Field, SerializerFunctionWrapHandler, model_serializer, model_validator

from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model import text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Item, Text

FieldType = Literal["text", "number", "date", "choice", "checkbox", "table", "file", "bytes"]

MAX_TEXT_CHARACTERS = 10_000
MAX_FILES = 100
"""The files of one field. Each takes at least one round trip to upload."""

_NUMBER = re.compile(r"-?([0-9]{1,100}|[0-9]{0,100}\.[0-9]+)([eE][-+]?[0-9]+)?")
"""A number as browsers send it, whatever the visitor's locale."""


class EntryError(FlowError):
    """What a visitor has entered in a field is not valid. The message is written for them."""


@dataclass(frozen=True, slots=True)
class Upload:
    """An uploaded file. Its ``name`` has no folder, but is still the visitor's text."""

    name: str
    content: bytes


class FormField(Item):
    """One field of a form."""

    name: Text = text_field("", title="Name")
    type: FieldType = Field(default="text", title="Type")
    label: Text = text_field("", title="Label", description="Leave empty to use the name.")
    choices: list[Text] = Field(default=[], title="Choices")
    default: Text = text_field("", title="Default")
    required: bool = Field(default=True, title="Required")
    multiple: bool = Field(default=False, title="Allow several files")

    @model_serializer(mode="wrap")
    def _without_empty(self, handler: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Store ``multiple`` only if it was set."""
        dumped = {key: value for key, value in handler(self).items() if value is not None}
        if "multiple" not in self.model_fields_set:
            dumped.pop("multiple", None)
        return dumped

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.type == "choice" and not self.choices:
            raise ValueError(f'The field "{self.name}" needs at least one choice.')
        if self.default and not self.is_upload:
            try:
                self.parse(self.default)
            except EntryError as error:
                raise ValueError(f'The default of "{self.name}" is not valid. {error}') from None
        return self

    @property
    def is_upload(self) -> bool:
        return self.type in ("table", "file", "bytes")

    @property
    def takes_several_files(self) -> bool:
        return self.is_upload and self.multiple

    def to_json(self) -> dict[str, Any]:
        """Return what the browser needs to show the field."""
        words = self.name.replace("_", " ")
        label = self.label or words[:1].upper() + words[1:]
        return self.model_dump(include=set(FormField.model_fields)) | {"label": label}

    def parse(self, text: str) -> str | int | float | bool | None:
        """Return the value of an entry: None if it is empty, and a date as ISO text.

        Raises:
            EntryError: The entry is missing, or does not suit the field.
        """
        if len(text) > MAX_TEXT_CHARACTERS:
            raise EntryError(f"Enter at most {MAX_TEXT_CHARACTERS:,} characters.")
        if self.type == "checkbox":  # an empty box is an answer too
            return _is_checked(text)
        if not text.strip():
            if self.required:
                raise EntryError("Fill in this field.")
            return None
        if self.type == "number":
            return _number(text)
        if self.type == "date":
            return _date(text)
        if self.type == "choice" and text not in self.choices:
            raise EntryError("Select one of the choices.")
        return text

    def parse_file_names(self, names: Sequence[Any]) -> list[str] | None:
        """Return the names of the files that were chosen, or None if there are none.

        Raises:
            EntryError: There are too few or too many.
        """
        limit = MAX_FILES if self.multiple else 1
        if len(names) > limit:
            raise EntryError(f"Choose at most {counted(limit, 'file')}.")
        parsed = [self.parse(str(name)) for name in names or [""]]
        return None if None in parsed else list(map(str, parsed))

    def read_several(self, uploads: Sequence[Upload], max_bytes: int) -> tuple[Any, list[str]]:
        """As `read`. A ``table`` field appends its files, and any other has a list of them."""
        from vgd_kernel.features.tables.nodes.append_tables import AppendTables

        total_bytes = max(1, sum(len(upload.content) for upload in uploads))
        values, warnings = [], []
        for upload in uploads:
            # all files together stay within the limit
            share_bytes = max(1, max_bytes * len(upload.content) // total_bytes)
            try:
                value, own_warnings = self.read(upload, share_bytes)
            except EntryError as error:
                raise EntryError(f"{upload.name}: {error}") from None
            values.append(value)
            warnings += [f"{upload.name}: {warning}" for warning in own_warnings]
        if self.type != "table":
            return values, warnings
        if len(values) == 1:
            return values[0], warnings
        try:
            table, own_warnings = AppendTables().apply(*values)
        except FlowError:
            raise EntryError(
                "These files could not be combined. Upload tables with the same columns."
            ) from None
        return table, warnings + own_warnings

    def read(self, upload: Upload, max_bytes: int) -> tuple[Any, list[str]]:
        """Return an upload as a table with its warnings, or as bytes. Call it in a thread.

        A ``file`` field has a table only if the file is named like one.

        Raises:
            EntryError: It cannot be read as a table, or unpacks to more than ``max_bytes``.
        """
        from vgd_kernel.features.tables.formats.options import TABLE_SUFFIXES, Options
        from vgd_kernel.features.tables.formats.reader import read_table  # heavy
        from vgd_kernel.features.tables.formats.unpacked_size import TooLargeError

        is_named_table = upload.name.lower().endswith(TABLE_SUFFIXES)
        if self.type == "bytes" or (self.type == "file" and not is_named_table):
            return upload.content, []
        # the name decides the format and appears in warnings, but must not be a path or a pattern
        name = re.sub(r"[^\w.-]", "_", upload.name)[-60:].strip(".") or "upload"
        try:
            with TemporaryDirectory(prefix="vgd-upload-") as folder:
                path = Path(folder, name)
                path.write_bytes(upload.content)
                reading = read_table(str(path), Options(max_bytes=max_bytes))
        except TooLargeError:
            raise EntryError(
                f"This file unpacks to more than {max_bytes / 1e6:g} MB. Upload a smaller table."
            ) from None
        except FlowError:
            raise EntryError(
                "This file could not be read as a table. Upload a CSV, Excel or Parquet file."
            ) from None
        return reading.frame, reading.warnings


def _is_checked(text: str) -> bool:
    if text.strip().lower() not in ("true", "false", ""):
        raise EntryError("Enter true or false.")
    return text.strip().lower() == "true"


def _number(text: str) -> int | float:
    if not _NUMBER.fullmatch(text) or not math.isfinite(float(text)):
        raise EntryError("Enter a number.")
    return int(text) if text.lstrip("-").isdecimal() else float(text)


def _date(text: str) -> str:
    try:
        return datetime.date.fromisoformat(text).isoformat()
    except ValueError:
        raise EntryError("Enter a date, such as 2024-01-31.") from None
