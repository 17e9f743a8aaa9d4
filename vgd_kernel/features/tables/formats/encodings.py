"""Detects and decodes a table file's encoding, with errors that point to the form's field."""

import codecs

from vgd_kernel.features.tables.formats.options import Options, Reading, TableError
from vgd_kernel.system.encodings import detect_encoding, is_certain, marked_encoding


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
    return detect_encoding(data, is_whole=is_whole)


def report_encoding(data: bytes, encoding: str, options: Options, reading: Reading) -> None:
    """Note a guessed legacy encoding; warn if another one may be right."""
    if encoding.startswith("utf") or options.encoding:
        return
    text = f"The file is not UTF-8 and was read as {encoding}"
    if is_certain(data, encoding):
        reading.notes.append(f"{text}. Check that special characters look correct.")
    else:
        reading.warnings.append(
            f'{text}, which is a guess. Check the special characters, and set "Encoding".'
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
