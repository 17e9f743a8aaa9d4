"""Helpers for the file nodes: encodings, file names and Node-RED-compatible errors."""

import base64
import binascii
import codecs
import json
import re
from collections.abc import Callable
from functools import cache
from importlib.resources import files
from typing import Any

from vgd_kernel.model import UNDEFINED, Context, Message
from vgd_kernel.model.errors import FlowError, ThrownError
from vgd_kernel.model.fields import check_input, field
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.system_errors import described
from vgd_kernel.toolkit.js.text import code_units, from_base64
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.runtime.folders import Access, file_locator
from vgd_kernel.toolkit.values.typed_inputs import compile_input
from vgd_kernel.toolkit.values.well_formed import well_formed

FILENAME_TYPES = ("str", "msg", "jsonata", "env")

_CODECS = {
    "none": "utf-8", "native": "utf-8", "ucs2": "utf-16-le", "utf16le": "utf-16-le",
    "binary": "latin-1", "windows31j": "cp932", "euccn": "gb2312", "ksc5601": "cp949",
}  # fmt: skip

ENCODING_HINT = hint(
    description="",
    widget="choice",
    open=True,
    labels={
        "none": "default (UTF-8)",
        "setbymsg": "set by msg.encoding",
        "utf8": "UTF-8",
        "utf16le": "UTF-16 LE",
        "latin1": "Latin 1",
        "ascii": "ASCII",
        "windows-1252": "Windows 1252",
        "shift_jis": "Shift JIS",
        "gb18030": "GB 18030",
        "base64": "Base64",
        "hex": "Hex",
    },
)


class FileError(FlowError):
    """A file cannot be read or written.

    Attributes:
        code: Name of the system's error, such as ``ENOENT``; may be empty.
        description: The system's error in the words of Node.js.
        prefix: What the node wanted to do; may be empty.
        stack: As for Node.js's system errors, only the text. With a prefix there is none.
    """

    def __init__(self, description: str, code: str, prefix: str = "") -> None:
        super().__init__(f"{prefix}Error: {description}")
        self.code = code
        self.description = description
        self.prefix = prefix
        self.stack = "" if prefix else f"Error: {description}"


def file_error(error: OSError, doing: str, path: str, *, prefix: str = "") -> FileError:
    """Convert an OSError to the error that Node-RED reports.

    Args:
        doing: The call that failed, such as ``open``.
        path: The file, or an empty string to omit it.
        prefix: Describes the operation. As in Node-RED, an error with a prefix has no code.
    """
    code, words = described(error)
    named = f" '{path}'" if path else ""
    return FileError(f"{code}: {words}, {doing}{named}", "" if prefix else code, prefix)


_ONE_BYTE = re.compile(r"ascii|charmap|iso8859|cp(?:125|4|8)\d+$|koi8")
_NUMBERED = re.compile(r"(?:cp|ibm|win(?:dows)?)?(\d{3,4})")
_PAIRS = frozenset({"utf-16", "utf16", "ucs2", "ucs-2", "utf16le", "utf-16le", "utf16-le"})


def check_filename(value: str, type: str) -> None:
    """Validate a node's file name. An empty ``msg`` path passes here and fails per message.

    Raises:
        ValueError: It is wrong for its type.
    """
    if value or type != "msg":
        check_input(value, type, what="filename")


def compile_filename(value: str, type: str, ctx: Context) -> Callable[[Message], str]:
    """Return a function that returns a message's file name, or an empty string.

    Raises:
        NodeConfigError: The ``filename`` field is invalid for its type.
    """
    if type == "str":
        return lambda msg: value
    if type == "msg" and not value:

        def nameless(msg: Message) -> str:
            text = "Invalid property expression: zero-length"
            raise ThrownError(text, code="INVALID_EXPR")

        return nameless
    with field(ctx, "filename"):
        evaluate = compile_input(value, type, ctx)

    def name(msg: Message) -> str:
        result = evaluate(msg)
        return "" if result is None or result is UNDEFINED else to_text(result)

    return name


def located(ctx: Context, access: Access = "read") -> Callable[[str], str]:
    """Return a function that resolves file names (`file_locator`) and rejects null bytes."""
    locate = file_locator(ctx.service, access)

    def place(name: str) -> str:
        name = well_formed(name)
        if "\0" in name:
            shown = name.replace("\0", "\\x00")
            code = "ERR_INVALID_ARG_VALUE"
            raise ThrownError(
                "The argument 'path' must be a string, Uint8Array, or URL without null bytes. "
                f"Received '{shown}'",
                kind=f"TypeError [{code}]",
                code=code,
            )
        return locate(name)

    return place


def _codec(name: str) -> codecs.CodecInfo:
    searched = re.sub(r":\d{4}$|[^0-9a-z]", "", name.lower())
    numbered = _NUMBERED.fullmatch(searched)
    plain = f"cp{numbered[1]}" if numbered else searched
    try:
        return character_set(plain) or codecs.lookup(
            _CODECS.get(plain, plain if numbered else name)
        )
    except LookupError:
        raise ThrownError(
            f"Encoding not recognized: '{name}' (searched as: '{searched}')"
        ) from None


def encode(text: str, encoding: str) -> bytes:
    """Return a text as bytes; characters that the set does not have become ``?``.

    Raises:
        ThrownError: There is no such character set.
    """
    if encoding == "hex":
        digits = re.match(r"([0-9a-fA-F]{2})*", text)
        return binascii.unhexlify(digits[0] if digits else "")
    if encoding == "base64":  # decode groups of four, then the rest, as iconv-lite does
        whole = len(text) - len(text) % 4
        return from_base64(text[:whole]) + from_base64(text[whole:])
    if encoding == "binary":
        return text.encode("utf-16-le", "surrogatepass")[::2]  # the lower byte of each character
    codec = _codec(encoding)
    if codec.name.startswith("utf-16"):
        return codec.encode(text, "surrogatepass")[0]  # lone surrogates are preserved
    text = well_formed(text)
    if _ONE_BYTE.match(codec.name):
        text = code_units(text)  # a surrogate pair becomes two question marks
    return codec.encode(text, "replace")[0]


class Decoder:
    """An incremental decoder that handles characters split across chunks."""

    def __init__(self, encoding: str) -> None:
        """Raises ThrownError for an unknown encoding."""
        self._encoding = encoding
        self._rest = b""
        self._first = encoding != "none"
        if encoding not in ("hex", "base64"):
            self._decoder: Any = _codec(encoding).incrementaldecoder("replace")

    def decode(self, data: bytes, *, final: bool) -> str:
        if self._encoding == "hex":
            return data.hex()
        if self._encoding == "base64":
            data = self._rest + data
            cut = len(data) if final else len(data) // 3 * 3
            self._rest = data[cut:]
            return base64.b64encode(data[:cut]).decode()
        if self._encoding.lower() in _PAIRS:
            final = False  # drop a truncated final character
        text: str = self._decoder.decode(data, final)
        if self._first and text:
            self._first = False
            text = text.removeprefix("\ufeff")
        return text


# Single-byte character sets that Node-RED has and Python lacks, or defines differently, such as the
# Macintosh sets from before the euro.


def character_set(name: str) -> codecs.CodecInfo | None:
    """Return a codec by its lowercase alphanumeric name, or None to use Python's."""
    characters = _character_sets().get(name)
    if characters is None:
        return None
    table = characters if len(characters) == 256 else "".join(map(chr, range(128))) + characters
    known = codecs.charmap_build(table)

    class Decoder(codecs.IncrementalDecoder):
        def decode(self, input: Any, final: bool = False) -> str:
            return codecs.charmap_decode(input, self.errors, table)[0]

    return codecs.CodecInfo(
        lambda text, errors="strict": codecs.charmap_encode(text, errors, known),
        lambda data, errors="strict": codecs.charmap_decode(data, errors, table),
        incrementaldecoder=Decoder,
        name=f"charmap-{name}",
    )


@cache
def _character_sets() -> dict[str, str]:
    """Return the characters of each character set; ASCII-based ones start at byte 128."""
    text = files(__package__).joinpath("character_sets.json").read_text(encoding="utf-8")
    sets: dict[str, str] = json.loads(text)
    return sets
