"""Reads EPUB books, whose chapters are HTML pages."""

from vgd_kernel.features.documents.model import Document
from vgd_kernel.features.documents.reading import ocr, pages
from vgd_kernel.features.documents.reading.context import ReadContext
from vgd_kernel.features.documents.reading.office_xml import open_zip, parse_xml, resolve
from vgd_kernel.system.encodings import detect_encoding


def read_epub(data: bytes, reading: ReadContext) -> list[Document]:
    """Return the sections of a book in reading order, followed by the text in its pictures.

    Raises:
        ValueError: It is copy-protected.
    """
    with open_zip(data, reading) as archive:
        names = set(archive.namelist())
        container = parse_xml(archive.read("META-INF/container.xml"))
        root = container.find(".//{*}rootfile").get("full-path")
        book = parse_xml(archive.read(root))
        files = {each.get("id"): resolve(root, each.get("href")) for each in book.iter("{*}item")}
        chapters = [files.get(id := each.get("idref"), id) for each in book.iter("{*}itemref")]
        if "META-INF/encryption.xml" in names:
            locked = parse_xml(archive.read("META-INF/encryption.xml")).iter("{*}CipherReference")
            if any(resolve("", each.get("URI")) in chapters for each in locked):
                raise ValueError("it is copy-protected (DRM). Use a copy without protection")
        documents = []
        for name in dict.fromkeys(chapters):
            if name not in names:
                reading.gaps.append(f"chapter {name} is not in the file")
                continue
            content = archive.read(name)
            text = content.decode(detect_encoding(content))
            documents += pages.read_html(text.lstrip("\ufeff"), reading, is_book=True)
        kinds = {files[each.get("id")]: each.get("media-type", "") for each in book.iter("{*}item")}
        pictures = (name for name in kinds if kinds[name].startswith("image/") and name in names)
        return documents + ocr.read_pictures(
            ((name, archive.read(name)) for name in pictures), reading
        )
