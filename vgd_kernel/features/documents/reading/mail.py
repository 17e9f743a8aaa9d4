"""Reads email with its attachments: MIME messages, mbox files and Outlook files."""

import codecs
import datetime
import email
import email.policy
import io
import mimetypes
import re
import struct
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

import olefile

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading import ocr
from vgd_kernel.features.documents.reading.context import MAX_DEPTH, ReadContext
from vgd_kernel.features.documents.reading.pages import codec_of
from vgd_kernel.system.encodings import detect_encoding

_OUTLOOK_HEADERS = {"From": "0C1A", "To": "0E04", "Cc": "0E03", "Subject": "0037"}
_SUBMIT_TIME, _CODE_PAGE = 0x00390040, 0x3FFD0003


def read_mail(data: bytes, reading: ReadContext) -> list[Document]:
    """Return a message under its subject, followed by its attachments."""
    data = data.removeprefix(b"\xef\xbb\xbf").lstrip()
    message = email.message_from_bytes(data, policy=email.policy.default)
    body: list[Document] = []
    attached: list[Document] = []
    for part in _parts(message, reading):
        kind, filename = part.get_content_type(), part.get_filename()
        name = filename or "unnamed"
        if "." not in name or (kind == "message/rfc822" and not name.endswith(".eml")):
            name += mimetypes.guess_extension(kind) or ""
        if part.is_multipart():
            policy = email.policy.default.clone(refold_source="none")
            content = b"\n".join(each.as_bytes(policy=policy) for each in part.get_payload())
        else:
            content = part.get_payload(decode=True) or b""
        if any("Base64" in type(defect).__name__ for defect in part.defects):
            reading.gaps.append(f"the encoding of its part {name} is damaged")
        charset = codec_of(part.get_content_charset(""))
        if kind in ("text/plain", "text/html") and not filename:
            body += _body(name, content, charset, reading)
        elif kind.startswith("image/"):
            attached += ocr.read_pictures([(name, content)], reading)
        else:
            attached += reading.attachment(name, content, charset)
    names = ("From", "To", "Cc", "Date", "Subject")
    return _message({name: str(message.get(name, "")) for name in names}, body) + attached


def _parts(part: Any, reading: ReadContext) -> Iterator[Any]:
    """Yield the parts that a mail program shows."""
    kind = part.get_content_type()
    if any("Boundary" in type(defect).__name__ for defect in part.defects):
        reading.gaps.append("the message is truncated or damaged, so parts may be missing")
    if kind == "multipart/encrypted" or kind.endswith("pkcs7-mime"):
        reading.gaps.append("its body is encrypted. Save a decrypted copy")
    elif kind.startswith("multipart/") and part.is_multipart():
        children = part.get_payload()
        if kind == "multipart/alternative":
            versions = [
                each
                for each in children
                if each.get_content_type().startswith(("text/plain", "text/html", "multipart/"))
                and (each.is_multipart() or each.get_payload().strip())
            ]
            children = [each for each in children if each not in versions[:-1]]
        for child in children:
            yield from _parts(child, reading)
    elif not kind.endswith("-signature"):
        yield part


def _body(name: str, content: bytes, encoding: str, reading: ReadContext) -> list[Document]:
    inner = replace(reading, encoding=encoding or reading.encoding, gaps=[], is_message=True)
    try:
        return reading.convert(name, content, inner)
    except ValueError as error:
        inner.gaps = [f"its body was not read: {error}"]
        return []
    finally:
        reading.gaps += inner.gaps


def _message(headers: Mapping[str, str], body: list[Document]) -> list[Document]:
    lines = "\n".join(f"{name}: {value}" for name, value in headers.items() if value)
    if body and "heading" not in body[0]["metadata"]:
        body[0]["text"] = f"{lines}\n\n{body[0]['text']}".strip()
    elif lines:
        body.insert(0, {"text": lines, "metadata": {}})
    for document in body:
        if titles := list(filter(None, (headers["Subject"], document["metadata"].get("heading")))):
            document["metadata"]["heading"] = " > ".join(titles)
    return body


def read_mailbox(data: bytes, reading: ReadContext) -> list[Document]:
    """Return the messages of an mbox file, counted from 1."""
    documents = []
    messages = filter(bytes.strip, re.split(rb"(?m)^From \S+ .*\d\d:\d\d.*\n", data))
    for number, content in enumerate(messages, 1):
        reading.progress(f"message {number:,}")
        inner = replace(reading, gaps=[])
        for document in _body("body.eml", re.sub(rb"(?m)^>(>*From )", rb"\1", content), "", inner):
            document["metadata"]["message"] = number
            documents.append(document)
        reading.gaps += (f"in message {number}, {gap}" for gap in inner.gaps)
    return documents


def read_outlook(data: bytes, reading: ReadContext) -> list[Document]:
    """Return a ``.msg`` file ([MS-OXMSG]) as `read_mail` does."""
    with olefile.OleFileIO(io.BytesIO(data)) as file:
        return _outlook(file, "", reading)


def _outlook(file: Any, root: str, reading: ReadContext) -> list[Document]:
    table = file.openstream(f"{root}__properties_version1.0").read()[24 if root else 32 :]
    numbers = dict(struct.iter_unpack("<I4xQ", table[: len(table) // 16 * 16]))

    def stream(tag: str, folder: str = root) -> bytes:
        name = f"{folder}__substg1.0_{tag}"
        return bytes(file.openstream(name).read()) if file.exists(name) else b""

    try:
        encoding = codecs.lookup(f"cp{numbers.get(_CODE_PAGE, 0) & 0xFFFF}").name
    except LookupError:
        ids = *_OUTLOOK_HEADERS.values(), "1000"
        encoding = detect_encoding(b"\n".join(stream(f"{id}001E").rstrip(b"\0") for id in ids))

    def text(id: str, folder: str = root) -> str:
        if narrow := stream(f"{id}001E", folder):
            return narrow.rstrip(b"\0").decode(encoding, "replace")
        return stream(f"{id}001F", folder).decode("utf-16-le", "ignore").rstrip("\0")

    headers = {name: text(id) for name, id in _OUTLOOK_HEADERS.items()}
    if "@" in (address := text("5D01") or text("0C1F")):
        headers["From"] += f" <{address}>"
    if ticks := numbers.get(_SUBMIT_TIME):
        epoch = datetime.datetime(1601, 1, 1, tzinfo=datetime.UTC)
        headers["Date"] = str(epoch + datetime.timedelta(seconds=ticks // 10**7))
    body = _body("body.html", stream("10130102"), "", reading)
    body = body or _body("body.txt", text("1000").encode(), "utf-8", reading)
    if not body and stream("10090102"):
        reading.gaps.append("its rich text body was not read. Save it as .eml")
    documents = _message(headers, body)
    for path in file.listdir(streams=False, storages=True):
        folder = "/".join(path) + "/"
        if not re.fullmatch(rf"{re.escape(root)}__attach[^/]*/", folder):
            continue
        name = text("3707", folder) or text("3704", folder) or text("3001", folder) or "unnamed"
        nested, content = f"{folder}__substg1.0_3701000D/", stream("37010102", folder)
        if content and (mimetypes.guess_type(name)[0] or "").startswith("image/"):
            documents += ocr.read_pictures([(name, content)], reading)
        elif content:
            documents += reading.attachment(name, content)
        elif file.exists(f"{nested}__properties_version1.0") and reading.depth < MAX_DEPTH:
            documents += _outlook(file, nested, replace(reading, depth=reading.depth + 1))
        else:
            reading.gaps.append(f"attachment {name} was not read. Save it as a separate file")
    return documents
