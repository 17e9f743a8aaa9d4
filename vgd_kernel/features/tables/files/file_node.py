"""Shared code of *read table* and *write table*: file options, S3 settings and paths.

The options are formats, encodings and separators. A path may be a template (`path_templates`).
"""

import os
from collections.abc import Callable, Mapping
from dataclasses import replace
from glob import iglob
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import Context, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Form, hint
from vgd_kernel.nodes.storage._files import located
from vgd_kernel.toolkit.runtime.folders import Access
from vgd_kernel.toolkit.runtime.path_templates import Lookup, expand_path, is_template
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, guard_of, hosts_named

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


class BucketNode(NodeWithCredentials):
    """The settings with which a node reaches S3."""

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

    def storage(self) -> dict[str, Any]:
        """Return the arguments of s3fs."""
        key, secret = self._credentials["s3_key_id"], self._credentials["s3_secret"]
        arguments: dict[str, Any] = {"anon": not (key or self.own_keys)}
        arguments |= {"key": key, "secret": secret} if key else {}
        arguments |= {"endpoint_url": self.endpoint.strip()} if self.endpoint.strip() else {}
        if self.region.strip():
            arguments["client_kwargs"] = {"region_name": self.region.strip()}
        return arguments


class TableFileNode(BucketNode):
    """A node that names a file of this machine or of S3."""

    def reach(self) -> Reach:
        path = str(getattr(self, "path", ""))
        return replace(super().reach(), hosts=hosts_named(path))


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


def name_to_read(template: str, lookup: Lookup, now_s: float, locate: Callable[[str], str]) -> str:
    """Return the expanded path, unless only a file with the braces in its name exists.

    Raises:
        FlowError: The template cannot be expanded.
    """
    if not is_template(template):
        return template
    try:
        name = expand_path(template, lookup, now_s)
    except FlowError:
        if _exists(template, locate):
            return template
        raise
    is_literal = not _exists(name, locate) and _exists(template, locate)
    return template if is_literal else name


def _exists(name: str, locate: Callable[[str], str]) -> bool:
    """Return whether a local file or a match of a pattern exists, and may be read."""
    if "://" in name:
        return False
    try:
        path = os.path.expanduser(locate(name))  # noqa: PTH111 - never raises
    except FlowError:
        return False
    return os.path.lexists(path) or any(iglob(path, recursive=True))  # noqa: PTH207 - may be absolute
