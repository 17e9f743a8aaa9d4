"""What a person sees in a file is read, or reported as a gap."""

from __future__ import annotations

import asyncio
import io
import re
import zipfile
from email.message import EmailMessage

import openpyxl
import pytest
from openpyxl.comments import Comment
from pypdf import PdfReader, PdfWriter
from pypdf.annotations import Text
from pypdf.generic import ArrayObject, DictionaryObject, NameObject, StreamObject, TextStringObject
from sample_documents import compound_file, pdf, scan, workbook

from vgd_kernel.features.documents.model import citation
from vgd_kernel.features.documents.reading import ocr, office
from vgd_kernel.features.documents.reading.reader import Reader
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.exhaustive

OOXML = "http://schemas.openxmlformats.org"
SPACES = (
    f'xmlns:w="{OOXML}/wordprocessingml/2006/main" xmlns:m="{OOXML}/officeDocument/2006/math" '
    f'xmlns:p="{OOXML}/presentationml/2006/main" xmlns:a="{OOXML}/drawingml/2006/main" '
    f'xmlns:r="{OOXML}/officeDocument/2006/relationships" '
) + " ".join(
    f'xmlns:{name}="urn:oasis:names:tc:opendocument:xmlns:{name}:1.0"'
    for name in ("office", "text", "style", "table", "drawing")
)


def read(name, data, *, gaps=(), ocr=False, **options):
    """Return the texts by citation, after checking that there are exactly these gaps."""
    reported = []
    documents = Reader().read(
        data, name=name, encoding="", columns=(), ocr=ocr, on_gap=reported.append, **options
    )
    assert [gap.split(". ")[0] for gap in reported] == list(gaps)
    return {citation(each["metadata"])[6:]: each["text"] for each in documents}


def zipped(parts):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        for name, content in parts.items():
            archive.writestr(name, content)
    return file.getvalue()


def xml(tag, content):
    return f"<{tag} {SPACES}>{content}</{tag}>"


def relations(kind, *targets):
    type = f"{OOXML}/officeDocument/2006/relationships/{kind}"
    items = "".join(
        f'<Relationship Id="r{n}" Type="{type}" Target="{each}"/>' for n, each in enumerate(targets)
    )
    return f'<Relationships xmlns="{OOXML}/package/2006/relationships">{items}</Relationships>'


def run(text, properties=""):
    return f'<w:r><w:rPr>{properties}</w:rPr><w:t xml:space="preserve">{text}</w:t></w:r>'


def docx(body, **parts):
    return zipped(
        {
            "_rels/.rels": relations("officeDocument", "word/document.xml"),
            "word/document.xml": xml("w:document", f"<w:body>{body}</w:body>"),
            **{f"word/{name}.xml": content for name, content in parts.items()},
        }
    )


def placed(*rows):
    """Return the operators of a page that is written row by row."""
    return " ".join(
        f"BT /F1 10 Tf {50 + 250 * x} {700 - 14 * y} Td ({cell}) Tj ET"
        for y, row in enumerate(rows)
        for x, cell in enumerate(row.split("|"))
    )


def saved(writer):
    return writer.write(io.BytesIO())[1].getvalue()


RAISED = '<w:vertAlign w:val="superscript"/>'


@pytest.mark.parametrize(
    ("content", "text"),
    [
        (run("10") + run("-", RAISED) + run("6", RAISED) + run(" m"), "10^-6 m"),
        (run("H") + run("2", '<w:vertAlign w:val="subscript"/>') + run("O"), "H2O"),
        (run("1") + run("st", RAISED), "1st"),
        (f"<w:del>{run('old')}</w:del><w:ins>{run('new')}</w:ins>", "new"),
        (run("void", "<w:strike/>") + run("hidden", "<w:vanish/>"), "~~void~~"),
        (f"<w:sdt><w:sdtContent>{run('Ada')}</w:sdtContent></w:sdt>", "Ada"),
        (
            f"<w:r><w:pict><w:txbxContent><w:p>{run('Box')}</w:p></w:txbxContent></w:pict></w:r>",
            "Box",
        ),
        (
            '<w:r><w:fldChar w:fldCharType="begin"><w:ffData><w:checkBox><w:checked/></w:checkBox>'
            '</w:ffData></w:fldChar></w:r><w:r><w:fldChar w:fldCharType="end"/></w:r>',
            "[x]",
        ),
        (
            "<m:oMath><m:f><m:num><m:r><m:t>a</m:t></m:r></m:num>"
            "<m:den><m:r><m:t>b</m:t></m:r></m:den></m:f></m:oMath>",
            r"$\frac{a}{b}$",
        ),
    ],
    ids=lambda value: value[:12],
)
def test_a_word_paragraph_reads_as_it_looks(content, text):
    assert read("a.docx", docx(f"<w:p>{content}</w:p>")) == {"": text}


def test_word_keeps_footnotes_headers_and_comments_and_names_a_damaged_part():
    data = docx(
        f'<w:p>{run("Five years.")}<w:r><w:footnoteReference w:id="2"/></w:r></w:p>',
        footnotes=xml(
            "w:footnotes", f'<w:footnote w:id="2"><w:p>{run("Indoors.")}</w:p></w:footnote>'
        ),
        header1=xml("w:hdr", f"<w:p>{run('Draft')}</w:p>"),
        comments=xml("w:comments", f"<w:comment><w:p>{run('Too long?')}</w:p></w:comment>"),
        footer1="<torn",
    )
    gap = "its part word/footer1.xml is damaged, so text may be missing"
    assert read("a.docx", data, gaps=[gap]) == {
        "": "Five years.[^1]\n[^1]: Indoors.",
        "Headers and footers": "Draft",
        "Comments": "Too long?",
    }


def test_slides_are_cited_in_the_order_of_the_show_with_their_notes():
    def slide(text, tag="p:sld"):
        shape = f"<p:sp><p:txBody><a:p><a:r><a:t>{text}</a:t></a:r></a:p></p:txBody></p:sp>"
        return xml(tag, f"<p:cSld><p:spTree>{shape}</p:spTree></p:cSld>")

    order = '<p:sldIdLst><p:sldId r:id="r1"/><p:sldId r:id="r0"/></p:sldIdLst>'
    parts = {
        "_rels/.rels": relations("officeDocument", "ppt/presentation.xml"),
        "ppt/presentation.xml": xml("p:presentation", order),
        "ppt/_rels/presentation.xml.rels": relations("slide", "slides/a.xml", "slides/b.xml"),
        "ppt/slides/a.xml": slide('10</a:t></a:r><a:r><a:rPr baseline="30000"/><a:t>6'),
        "ppt/slides/b.xml": slide("Welcome"),
        "ppt/slides/deleted.xml": slide("Old"),
        "ppt/slides/_rels/b.xml.rels": relations("notesSlide", "../notesSlides/b.xml"),
        "ppt/notesSlides/b.xml": slide("Smile.", "p:notes"),
    }
    assert read("a.pptx", zipped(parts)) == {
        "slide 1": "Welcome\n\nNotes: Smile.",
        "slide 2": "10^6",
    }


POWER = '<text:p>10<text:span text:style-name="T">6</text:span></text:p>'


@pytest.mark.parametrize(
    ("kind", "around", "place"),
    [
        ("text", "", ""),
        ("presentation", "drawing:page drawing:frame drawing:text-box", "slide 1"),
        ("spreadsheet", "table:table table:table-row table:table-cell", "sheet S"),
    ],
)
def test_opendocument_is_read(kind, around, place):
    body = POWER
    for tag in reversed(f"office:body office:{kind} {around}".split()):
        body = f'<{tag} table:name="S" office:value-type="string">{body}</{tag}>'
    style = (
        '<office:automatic-styles><style:style style:name="T" style:family="text">'
        '<style:text-properties style:text-position="super 58%"/>'
        "</style:style></office:automatic-styles>"
    )
    parts = {
        "mimetype": f"application/vnd.oasis.opendocument.{kind}",
        "META-INF/manifest.xml": "<manifest/>",
        "content.xml": xml("office:document-content", style + body),
    }
    assert read("upload", zipped(parts)) == {place: "10^6"}


def test_rtf_keeps_superscripts_and_headers():
    data = rb"{\rtf1\ansi{\header Draft\par}10{\super\b 6} m\super 2\nosupersub .\par}"
    assert read("a.doc", data) == {"": "[^1]10^6 m^2.\n[^1]: Header: Draft"}


def test_excel_keeps_comments_and_headers_and_names_formulas_without_results():
    book, file = openpyxl.Workbook(), io.BytesIO()
    book.active.append(["seal", "=1+1"])
    book.active["A1"].comment = Comment("Sold out", "Ada")
    book.active.oddHeader.center.text = "Draft"
    book.save(file)
    assert read("a.xlsx", file.getvalue(), gaps=["some formulas have no saved result"]) == {
        "sheet Sheet": "seal",
        "Comments": "Sold out",
        "Headers and footers": "Draft",
    }


@pytest.mark.parametrize(
    ("pages", "texts"),
    [
        (
            ["BT /F1 12 Tf 50 700 Td (10) Tj /F1 8 Tf 5 Ts (6) Tj /F1 12 Tf 0 Ts ( m) Tj ET"],
            ["10^6 m"],
        ),
        (
            [placed("The mainte-", "nance of X-", "200 is neces-"), "sary now."],
            ["The maintenance of X-200 is necessary", "now."],
        ),
        (
            [
                placed(
                    "The pump is red and|The seal is blue and",
                    "runs all day long.|keeps the oil in.",
                )
            ],
            ["The pump is red and\nruns all day long.\nThe seal is blue and\nkeeps the oil in."],
        ),
        (
            [placed("Stock|Page 1", "part|net", "seal|4-", "hose|5")],
            ["Stock Page 1\n\npart | net\n--- | ---\nseal | 4-\nhose | 5"],
        ),
        (
            [placed("part|price", "seal|4", "hose|5"), placed("nut|6", "bolt|7")],
            [
                "part | price\n--- | ---\nseal | 4\nhose | 5",
                "part | price\n--- | ---\nnut | 6\nbolt | 7",
            ],
        ),
    ],
)
def test_a_pdf_page_reads_as_it_looks(pages, texts):
    assert list(read("a.pdf", pdf(*pages)).values()) == texts


@pytest.mark.parametrize("has_form", [True, False])
def test_a_pdf_keeps_form_values_comments_and_attachments(has_form):
    writer = PdfWriter(io.BytesIO(pdf("Lease")))
    field = Text(text="", rect=(0, 0, 90, 20))
    for key, value in {"/Subtype": "/Widget", "/FT": "/Tx", "/T": "Rent", "/V": "900"}.items():
        field[NameObject(key)] = (NameObject if value[0] == "/" else TextStringObject)(value)
    fields = ArrayObject([writer.add_annotation(0, field).indirect_reference])
    if has_form:
        writer.root_object[NameObject("/AcroForm")] = DictionaryObject(
            {NameObject("/Fields"): fields}
        )
    writer.add_annotation(0, Text(text="Agreed", rect=(0, 0, 9, 9)))
    writer.add_attachment("terms.txt", b"No pets.")
    assert read("a.pdf", saved(writer)) == {
        "page 1": "Lease\n\nRent: 900\n\nComment: Agreed",
        "attachment terms.txt": "No pets.",
    }


def test_an_encrypted_pdf_is_read_unless_it_needs_a_password():
    def encrypted(password):
        writer = PdfWriter(io.BytesIO(pdf("Lease")))
        writer.encrypt(password, "owner", algorithm="AES-128")
        return saved(writer)

    assert read("a.pdf", encrypted("")) == {"page 1": "Lease"}
    with pytest.raises(FlowError, match="password-protected"):
        read("a.pdf", encrypted("secret"))


def test_scanned_pages_are_recognized_or_named_even_under_a_stamp(monkeypatch):
    monkeypatch.setattr(ocr, "SIDE_PIXELS", 800)
    writer = PdfWriter(io.BytesIO(pdf("Cover", "Copy 7")))
    writer.pages[1].merge_page(PdfReader(io.BytesIO(scan("The rent is 900."))).pages[0])
    assert read("a.pdf", saved(writer), ocr=True)["page 2"] == "Copy 7\nThe rent is 900."
    for _ in range(2):
        writer.append(io.BytesIO(scan("No pets.")))
    monkeypatch.setattr(ocr, "find_spec", lambda _: None)
    gaps = ["page 2 has unread images", "pages 3, 4 have no text"]
    assert read("a.pdf", saved(writer), gaps=gaps, ocr=True) == {
        "page 1": "Cover",
        "page 2": "Copy 7",
    }


def test_a_picture_is_recognized_upside_down():
    assert read("a.png", scan("The rent is 900.", "PNG", 180), ocr=True) == {
        "page 1": "The rent is 900."
    }


def test_reading_can_be_cancelled_between_pages():
    def cancel(step):
        if step == "page 2 of 3":
            raise asyncio.CancelledError

    with pytest.raises(asyncio.CancelledError):
        read("a.pdf", pdf("a", "b", "c"), on_progress=cancel)


def mail(subject):
    message = EmailMessage()
    message["Subject"] = subject
    message.set_content("Grüße", charset="iso-8859-1")
    return message


def test_an_email_is_read_once_with_its_attachments():
    message = mail("Düse")
    message.add_alternative("<p>Grüße", subtype="html")
    message.add_attachment(pdf("Ten seals"), "application", "pdf", filename="order.pdf")
    message.add_attachment(b"\0\1\2\3", "application", "octet-stream", filename="plan.dwg")
    message.add_attachment(mail("Offer"), filename="old.eml")
    gap = "attachment plan.dwg was not read: it contains binary data instead of text"
    assert read("a.eml", bytes(message), gaps=[gap]) == {
        "Düse": "Subject: Düse\n\nGrüße",
        "attachment order.pdf, page 1": "Ten seals",
        "attachment old.eml, Offer": "Subject: Offer\n\nGrüße",
    }


def test_an_outlook_message_is_read():
    streams = {
        "__properties_version1.0": b"",
        "__substg1.0_0037001F": "Düse".encode("utf-16-le"),
        "__substg1.0_1000001E": b"It ships.",
    }
    assert read("a.msg", compound_file(streams)) == {"Düse": "Subject: Düse\n\nIt ships."}


def test_office_97_files_name_their_unread_parts_and_their_password():
    assert office._legacy_gaps(compound_file({"WordDocument": bytes(0x64) + b"\x09"})) == [
        "these parts were not read: text boxes. Save it as .docx"
    ]
    with pytest.raises(FlowError, match="without a password"):
        read("a.docx", compound_file({"EncryptedPackage": b""}))


def test_a_strict_workbook_is_not_taken_for_an_empty_one():
    with zipfile.ZipFile(io.BytesIO(workbook(S=[["part"], ["seal"]]))) as archive:
        parts = {
            name: re.sub(
                rf"{OOXML}/(spreadsheetml|officeDocument)/2006",
                r"http://purl.oclc.org/ooxml/\1",
                archive.read(name).decode(),
            )
            for name in archive.namelist()
        }
    assert read("a.xlsx", zipped(parts)) == {"sheet S, row 2": "part: seal"}


def test_a_mailbox_is_cited_by_message():
    data = b"".join(mail(subject).as_bytes(unixfrom=True) for subject in "AB")
    assert list(read("a.mbox", data)) == ["message 1, A", "message 2, B"]


def test_attachments_nest_only_to_a_limit():
    message = mail("A")
    for _ in range(8):
        message, inner = mail("A"), message
        message.add_attachment(inner, filename="a.eml")
    gap = "attachment a.eml was not read: it is nested more than 5 files deep"
    assert len(read("a.eml", bytes(message), gaps=["in attachment a.eml, " * 5 + gap])) == 6


def test_a_book_is_read_by_chapter():
    parts = {
        "META-INF/container.xml": '<container><rootfile full-path="b/book.opf"/></container>',
        "b/book.opf": '<package><item id="a" href="a%201.xhtml"/><item id="b" href="b.xhtml"/>'
        '<itemref idref="b"/><itemref idref="a"/></package>',
        "b/a 1.xhtml": "<html><head><title/></head><body><h1>Oil</h1>Yearly.</body></html>",
    }
    assert read("a.epub", zipped(parts), gaps=["chapter b/b.xhtml is not in the file"]) == {
        "Oil": "Yearly."
    }


@pytest.mark.parametrize(
    ("page", "text"),
    [
        ("10<sup>6</sup> cy&shy;cles, x<sup>n+1</sup>", "10^6 cycles, x^(n+1)"),
        ("x<sup>1</sup><sub>4</sub>", "x^1_4"),
        ("<math><mfrac><mn>1</mn><msup><mi>x</mi><mn>2</mn></msup></mfrac></math>", "(1)/(x^2)"),
        ("<input value=Ada><select><option>a<option selected>b</select>", "Ada b"),
        ("<header>Site</header><main>A<aside>B</aside></main><p>C<aside>Ad", "A\n\nB\n\nC"),
        ("<main>A</main><main>B</main><div class=footer>Site</div>", "A\n\nB"),
        ("<ol start=5><li><p>A<li>B<ol type=i><li value=4>C</ol></ol>", "5. A\n\n6. B\n\niv. C"),
        ("<main>Text</main><footer><p class=footnotes>Note</footer>", "Text\n\nNote"),
        (
            "<table><tr><th rowspan=2>part<th colspan=2>price<tr><th>net<th>gross"
            "<tr><td><p>seal<td>4<td>5</table>",
            "part | price net | price gross\n--- | --- | ---\nseal | 4 | 5",
        ),
    ],
)
def test_a_web_page_reads_as_it_looks(page, text):
    assert read("a.html", page.encode()) == {"": text}


@pytest.mark.parametrize("layout", ["[{},{}]", "{}\r\n\r\n{}\r\n"])
def test_json_is_cited_by_record(layout):
    text = layout.format(r'{"part": {"name": "D\u00fcse", "v": 1.10}}', '{"a": [1, null], "a": 2}')
    assert read("a.json", text.encode()) == {
        "record 1": "part.name: Düse\npart.v: 1.10",
        "record 2": "a: 1, null\na: 2",
    }


def test_the_title_of_a_page_and_the_footer_of_an_email_are_content():
    assert list(read("a.html", b"<header><h1>Rules</h1></header><main>A</main>")) == ["Rules"]
    mail = b"Content-Type: text/html\n\n<p>Offer</p><footer>Valid until May</footer>"
    assert read("a.eml", mail) == {"": "Offer\n\nValid until May"}


def test_a_sheet_shows_its_formats_and_merged_labels_and_metadata_keeps_numbers():
    book, file = openpyxl.Workbook(), io.BytesIO()
    sheet = book.active
    for row in (["area", "zip", "tax", "sum"], ["north", 1067, 0.07, 2500], [None, 80331, 0.5]):
        sheet.append(row)
    formats = {"B2": "00000", "B3": "00000", "C2": "0%", "C3": "0.00", "D2": '"$"0.0,"k"'}
    for cell, format in formats.items():
        sheet[cell].number_format = format
    sheet.merge_cells("A2:A3")
    sheet.merge_cells("D2:D3")
    book.save(file)
    rows = Reader().read(file.getvalue(), name="a.xlsx", encoding="", columns=["tax"])
    assert [(each["text"], each["metadata"]["tax"]) for each in rows] == [
        ("area: north\nzip: 1067 (01067)\ntax: 0.07 (7%)\nsum: 2500 ($2.5k)", 0.07),
        ("area: north\nzip: 80331\ntax: 0.5", 0.5),
    ]


def test_invalid_json_reports_that_filters_will_miss_it():
    gaps = []
    Reader().read(b'{"a": 1}\ntorn', name="a.jsonl", encoding="", columns=["a"], on_gap=gaps.append)
    assert "metadata columns were not read" in gaps[0]
    assert "line 2" in gaps[0]


def test_ocr_skips_a_page_that_has_its_text_unless_it_is_set_to_all(monkeypatch):
    places = []
    monkeypatch.setattr(ocr, "recognize", lambda image, place, reading: places.append(place) or [])
    writer = PdfWriter(io.BytesIO(pdf("The photo below shows the house as it was in May of 2024.")))
    writer.pages[0].merge_page(PdfReader(io.BytesIO(scan("Sold"))).pages[0])
    read("a.pdf", saved(writer), gaps=["page 1 has unread images"], ocr=True)
    assert places == []
    read("a.pdf", saved(writer), ocr="all")
    assert places == ["page 1"]


@pytest.mark.parametrize(
    ("shapes", "text"),
    [(["ا", "ل", "س", "لا", "م"], "السلام"), (["ا", "لم", "ا", "ء"], "الماء"), (["ﻷ", "ن"], "لأن")],
)
def test_arabic_ligatures_are_in_reading_order(shapes, text):
    codes = "abcde"[: len(shapes)]
    pairs = zip(codes, shapes, strict=True)
    lines = " ".join(f"<{ord(code):x}> <{each.encode('utf-16-be').hex()}>" for code, each in pairs)
    characters = StreamObject()
    characters.set_data(f"{len(shapes)} beginbfchar {lines} endbfchar".encode())
    writer = PdfWriter(io.BytesIO(pdf(codes[::-1])))
    font = writer.pages[0]["/Resources"]["/Font"]["/F1"]
    font[NameObject("/ToUnicode")] = writer._add_object(characters)
    assert read("a.pdf", saved(writer)) == {"page 1": text}
