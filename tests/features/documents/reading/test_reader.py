"""Files as people save them become texts that know their place, or an error that says why not."""

from __future__ import annotations

import datetime
import io
import json
import threading
import zipfile
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from sample_documents import pdf, word, workbook

from vgd_kernel.features.documents.model import citation
from vgd_kernel.features.documents.reading import context, reader
from vgd_kernel.features.documents.reading.reader import Reader
from vgd_kernel.model.errors import FlowError


def documents(name, data, encoding="", columns=()):
    data = data.encode() if isinstance(data, str) else data
    return Reader().read(data, name=name, encoding=encoding, columns=columns)


def read(name, data, **options):
    return [
        (citation({"file": name, **each["metadata"]}).removeprefix(f"{name}, "), each["text"])
        for each in documents(name, data, **options)
    ]


def test_markdown_is_cut_at_headings_but_not_in_code():
    text = "---\ntitle: T\n---\n# [Pump](x) `P1`\n"
    text += "It runs.\n```sh\n# oil\n```\nOil\n---\nYearly.\n# End"
    assert read("a.md", text) == [
        ("a.md", "title: T"),
        ("Pump P1", "It runs.\n```sh\n# oil\n```"),
        ("Pump P1 > Oil", "Yearly."),
        ("End", "End"),
    ]


def test_restructured_text_has_a_level_for_each_style_of_underline():
    text = "====\nPump\n====\nIt runs.\n\nOil\n---\nYearly.\n\nSeal\n----\nNever."
    assert read("a.rst", text) == [
        ("Pump", "It runs."),
        ("Pump > Oil", "Yearly."),
        ("Pump > Seal", "Never."),
    ]


def test_a_page_is_read_without_its_menus_and_scripts():
    page = """<meta charset=windows-1250><nav><script>x()</script>Home</nav><h1 id=p>Čerpadlo</h1>
        <p>It <b>runs</b>\n  &amp; hums.<br>Always.<table><tr><td>a<td>b</table><pre>x\n  y</pre>"""
    (section,) = documents("a.HTML", page.encode("cp1250"))
    assert section == {
        "text": "It runs & hums.\nAlways.\n\na | b\n\nx\n  y",
        "metadata": {"heading": "Čerpadlo", "anchor": "p"},
    }


def test_a_page_may_nest_deeper_than_python_does():
    assert read("a.html", "<div>" * 2000 + "deep") == [("a.html", "deep")]


def test_a_pdf_is_cited_by_page():
    assert read("a.pdf", pdf("One", "", "Three")) == [("page 1", "One"), ("page 3", "Three")]


def test_word_is_cited_by_heading_and_keeps_its_tables():
    assert read("a.docx", word()) == [
        ("Travel", "Book trains in second class."),
        ("Travel > Hotels", "Oslo | 180 euros a night"),
    ]


def test_a_notebook_is_cited_by_cell_and_heading():
    cells = [
        {"cell_type": "markdown", "source": ["# Plan\n", "Count."]},
        {"cell_type": "code", "source": "# no heading\n1 + 1"},
    ]
    assert read("a.ipynb", json.dumps({"cells": cells})) == [
        ("cell 1, Plan", "Count."),
        ("cell 2, Plan", "# no heading\n1 + 1"),
    ]


@pytest.mark.parametrize(
    ("text", "row"),
    [
        ('part,price\nseal,"1,5"\n', 2),
        ("part;price\r\nseal;1,5\r\n;\r\n", 2),
        ("```csv\npart;price\nseal;1,5\n```\n", 3),
        ("sep=|\npart|price\nseal|1,5", 2),
        ("\ufeff part \tprice\n\nseal\t 1,5", 3),
        ("Parts, by price\n\npart;price\nseal;1,5", 4),
    ],
)
def test_a_row_has_the_names_of_its_columns_however_the_table_was_saved(text, row):
    assert read("a.csv", text)[-1] == (f"row {row}", "part: seal\nprice: 1,5")


@pytest.mark.parametrize(
    ("cells", "values"),
    [
        (["1,234", "9.5", "1.2E+03"], [1234, 9.5, 1200]),
        (["1.234", "1\xa0200,75", "-3"], [1234, 1200.75, -3]),
        (["007", "12 kg", "１２"], ["007", "12 kg", 12]),
    ],
)
def test_a_column_that_becomes_metadata_has_numbers_as_numbers(cells, values):
    rows = documents("a.csv", "n;Price\n" + "".join(f"x;{c}\n" for c in cells), columns=["price"])
    assert [row["metadata"]["price"] for row in rows] == values


def test_a_number_that_may_mean_two_things_is_not_guessed():
    with pytest.raises(FlowError, match=r'"1\.234" in row 3 of column b could contain'):
        documents("a.csv", "a;b\nx;5\ny;1.234", columns=["b"])


def test_what_nobody_sees_is_left_out():
    assert read("a.log", "\x1b[32mCafe\u0301\x1b[0m\xa0op\0en \nnow") == [
        ("a.log", "Café open\nnow")
    ]


def test_excel_is_cited_by_sheet_and_row():
    rows = [["Stock"], [], ["part", "due", "n"], ["seal", datetime.date(2026, 3, 1), 2.0]]
    assert read("a.xlsx", workbook(Empty=[], Parts=rows)) == [
        ("sheet Parts", "Stock"),
        ("sheet Parts, row 4", "part: seal\ndue: 2026-03-01\nn: 2"),
    ]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be", "utf-32", "cp1252"])
def test_a_text_is_the_same_in_every_encoding(encoding):
    text = "Die Größe der Düse: 5 €.\r\nCafé"
    assert read("a.txt", text.encode(encoding)) == [("a.txt", text.replace("\r", ""))]


def test_an_encoding_that_was_guessed_is_named():
    text = "Die Pumpe muss alle 2000 Stunden geprüft werden."
    assert documents("a.txt", text.encode("cp1252")) == [
        {"text": text, "metadata": {"encoding": "cp1252"}}
    ]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("name", "data", "reason"),
    [
        ("a.pdf", b"%PDF-1.4 torn", "corrupted or is not a pdf file"),
        ("a.pdf", pdf(""), "Run OCR on scanned files"),
        ("a.docx", b"text", "not a Word or Excel file"),
        ("a.xlsx", b"\xd0\xcf\x11\xe0", "password-protected or in Office 97"),
        ("a.doc", b"", "not a Word or Excel file"),
        ("a.ipynb", b"[]", "no cells"),
        ("a.csv", b'a,b\n1,"2\n3,4', "Close the quote"),
        ("a.bin", b"\x89PNG\0\0\0\rIHDR\0\0\x01", "binary data"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_what_cannot_be_read_is_named_with_the_cause(name, data, reason):
    with pytest.raises(FlowError, match=f"Could not read {name}: .*{reason}"):
        documents(name, data)


def test_a_file_that_unpacks_to_too_much_is_not_unpacked(monkeypatch):
    monkeypatch.setattr(context, "MAX_UNPACKED_BYTES", 2**20)
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as package:
        package.writestr("word/document.xml", bytes(2**21))
    with pytest.raises(FlowError, match="2 MB when decompressed; the limit is 1"):
        documents("a.docx", file.getvalue())


def test_a_folder_is_listed_by_patterns_without_hidden_files(tmp_path):
    for name in ("A.MD", "b.py", "drafts/c.md", "deep/er/d.pdf", ".git/e.md", "~$f.docx"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()

    def names(*patterns):
        return [file.name for file in Reader().files(tmp_path, patterns)]

    assert names() == ["A.MD", "d.pdf", "c.md"]
    assert names("**/*.md", "*.py", "!drafts/*") == ["A.MD", "b.py"]


def test_a_url_is_read_by_its_media_type_within_limits(tmp_path, monkeypatch):
    (tmp_path / "guide").mkdir()
    (tmp_path / "guide/index.html").write_text("<h1>Pump</h1>It runs.")
    (tmp_path / "large.txt").write_bytes(b"x" * (2**20 + 1))
    monkeypatch.setattr(reader, "MAX_BYTES", 2**20)
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()

        def fetch(path):
            url = f"http://127.0.0.1:{server.server_port}/{path}"
            return Reader().read(url, name=url, encoding="", columns=())

        try:
            assert fetch("guide") == [{"text": "It runs.", "metadata": {"heading": "Pump"}}]
            with pytest.raises(FlowError, match="returned 404"):
                fetch("gone")
            with pytest.raises(FlowError, match="larger than 1 MB"):
                fetch("large.txt")
        finally:
            server.shutdown()
