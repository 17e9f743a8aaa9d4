"""Shared code of *read table* and *write table*: file options, S3 settings and paths.

The options are formats, encodings and separators. A path may contain ``{date}``.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import Context, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.services import DATE_PLACEHOLDER, DUE_TIME_VARIABLE
from vgd_kernel.nodes.storage._files import located
from vgd_kernel.toolkit.runtime.folders import Access
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, guard_of, hosts_named
from vgd_kernel.toolkit.values.typed_inputs import environment_text

FORMATS = {
    "": "Automatic", "csv": "CSV or TSV", "excel": "Excel", "parquet": "Parquet",
    "feather": "Feather", "json": "JSON", "jsonl": "JSON Lines", "sqlite": "SQLite",
}  # fmt: skip
SEPARATORS = {",": "comma", ";": "semicolon", "tab": "tab", "|": "bar", "space": "spaces"}
ENCODINGS = {
    "utf-8": "UTF-8", "utf-8-sig": "UTF-8 with BOM", "utf-16": "UTF-16",
    "cp1252": "Western (Windows)", "cp1250": "Central European", "cp1251": "Cyrillic",
    "cp932": "Japanese", "gb18030": "Chinese", "mac_roman": "Western (Mac)",
}  # fmt: skip
AS_TEXT = {"format": ["", "csv"]}
S3_FORM: Form = {
    "endpoint": hint(section="S3", half=True),
    "region": hint(section="S3", half=True),
    "ownKeys": hint(section="S3"),
}

_SEPARATOR_WORDS = {"tab": "\t", "\\t": "\t", "space": " "}
_SEPARATOR_WORDS |= {word: _SEPARATOR_WORDS.get(key, key) for key, word in SEPARATORS.items()}


class TableFileNode(NodeWithCredentials):
    """A node that names a file of this machine or of S3."""

    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "s3_key_id": "text",
        "s3_secret": "password",
    }

    endpoint: Text = text_field("", title="Endpoint", description="Leave empty for Amazon S3.")
    region: Text = text_field("", title="Region")
    own_keys: bool = Field(
        default=False,
        alias="ownKeys",
        title="Use the machine's credentials",
        description=(
            "From the environment or an IAM role. Without these or a key, access is anonymous."
        ),
    )

    def reach(self) -> Reach:
        path = str(getattr(self, "path", ""))
        return replace(super().reach(), hosts=hosts_named(path))

    def storage(self) -> dict[str, Any]:
        """Return the arguments of s3fs."""
        key, secret = self._credentials["s3_key_id"], self._credentials["s3_secret"]
        arguments: dict[str, Any] = {"anon": not (key or self.own_keys)}
        arguments |= {"key": key, "secret": secret} if key else {}
        arguments |= {"endpoint_url": self.endpoint.strip()} if self.endpoint.strip() else {}
        if self.region.strip():
            arguments["client_kwargs"] = {"region_name": self.region.strip()}
        return arguments


def separator_of(text: str) -> str:
    """Parse a separator field, such as ``tab``; return "" if it is invalid."""
    separator = _SEPARATOR_WORDS.get(text.strip().lower(), text.strip() or text)
    return separator if len(separator) == 1 and separator not in '"\r\n\0\\' else ""


def name_of(path: str, msg: Mapping[str, Any]) -> str:
    """Return the form's or the message's file name, without Windows Explorer's quotes."""
    name = path or msg.get("filename") or ""
    return str(name).strip().strip('"')


def locator(ctx: Context, access: Access = "read") -> Callable[[str], str]:
    """Return a function from the name of a table file to its path or address."""
    place, guard = located(ctx, access), guard_of(ctx.service)

    def locate(name: str) -> str:
        if name.startswith("~") and "://" not in name:
            guard.check_path(os.path.expanduser(name), write=access != "read")  # noqa: PTH111 - never raises
        return name if "://" in name or name.startswith("~") else place(name)

    return locate


def with_date(name: str, ctx: Context) -> str:
    """Return a file name with the due date of the job's run, or with today's outside of jobs.

    Raises:
        FlowError: The variable with the due time holds something else.
    """
    if DATE_PLACEHOLDER not in name:
        return name
    moment = datetime.fromtimestamp(ctx.time(), UTC).astimezone()
    if due_time := environment_text(DUE_TIME_VARIABLE, ctx):
        try:
            moment = datetime.fromisoformat(str(due_time))
        except ValueError:
            raise FlowError(
                f"{DUE_TIME_VARIABLE} is {due_time!r}, which is not a valid date for {name}. Set "
                "it to an ISO 8601 date or time, or unset it."
            ) from None
    return name.replace(DATE_PLACEHOLDER, moment.date().isoformat())
