"""Detects and decodes a table file's encoding, with errors that point to the form's field."""

import codecs

from vgd_kernel.features.tables.formats.options import Options, Reading, TableError
from vgd_kernel.system.encodings import describe_assumption, detect_encoding, marked_encoding

_NON_ASCII = bytes(range(128, 256))
"""These are removed from the end of a sample, which may end inside a character."""


def encoding_of(data: bytes, named: str, *, is_whole: bool) -> str:
    """Return the name of the codec for a file, or for its beginning.

    Raises:
        TableError: The named one does not exist.
    """
    if marked := marked_encoding(data):
        return marked
    if named:
        try:
            "a".encode(named)
        except LookupError, ValueError:
            raise TableError(
                f'unknown encoding "{named}". Use a name such as utf-8 or cp1252.',
                field="encoding",
            ) from None
        return codecs.lookup(named).name
    return detect_encoding(data if is_whole else data.rstrip(_NON_ASCII))


def report_encoding(text: str, encoding: str, options: Options, reading: Reading) -> None:
    """Record a code page that was assumed, for the status and as a note."""
    if not options.encoding and (assumption := describe_assumption(text, encoding)):
        reading.assumed_encoding = assumption
        reading.notes.append(
            f'The file is not UTF-8 and was read as {assumption}. If that is wrong, set "Encoding".'
        )


def decoded(data: bytes, encoding: str, *, is_whole: bool = True) -> str:
    """Decode bytes, stripping a BOM and trailing NUL or Ctrl-Z characters.

    Raises:
        TableError: It is not in this encoding.
    """
    try:
        text = codecs.getincrementaldecoder(encoding)().decode(data, is_whole)
    except UnicodeError as error:
        line = data.count(b"\n", 0, getattr(error, "start", 0)) + 1
        raise TableError(
            f"line {line} is not valid {encoding}. Set the encoding, or save the file as UTF-8.",
            field="encoding",
        ) from None
    return text.lstrip("\ufeff").rstrip("\0\x1a")
