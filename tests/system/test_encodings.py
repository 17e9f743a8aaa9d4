"""*load* and *read table* decode the same way, and name a code page that they assume."""

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.documents.reading.pages import declared_encoding
from vgd_kernel.features.documents.reading.reader import decode
from vgd_kernel.features.tables.formats.encodings import decoded, encoding_of
from vgd_kernel.features.tables.formats.options import Options, TableError
from vgd_kernel.features.tables.formats.reader import read_table

WESTERN = (
    "Müller", "Café", "£5", "20°C", "€", "½", "°", "Acme™", "O’Brien", "5±1 µm", "Größe", "Peña",
    "DESCRIÇÃO", "AÇÃO", "GRÖßE", "ÖL", "Århus", "Nestlé®", "„Fuß“", "plain",
)  # fmt: skip


def assert_decoded(data, text):
    assert decode(data).text == text
    assert decoded(data, encoding_of(data, "", is_whole=True)) == text


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("encoding", "mark"),
    [
        ("cp1252", ""),
        *((x, y) for x in ("utf-8", "utf-16-le", "utf-16-be") for y in ("", "\ufeff")),
    ],
)
def test_small_western_tables(encoding, mark):
    for word in WESTERN:
        for rows in (1, 40):
            text = "name,count\n" + f"{word},1\n" * rows
            assert_decoded((mark + text).encode(encoding), text)


@pytest.mark.parametrize("word", ["Köln", "Peña", "François", "Århus", "Größe", "AÇÃO"])
def test_windows_1252_is_not_taken_for_an_east_asian_code_page(word):
    text = f"Year;City;Price\n2024;{word};1.200,50\n2024;Bonn;3,25\n2023;{word};7\n"
    assert_decoded(text.encode("cp1252"), text)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_the_only_accent_is_far_down(encoding):
    text = "id,name\n" + "".join(f"{n},some item\n" for n in range(60_000)) + "60000,Müller\n"
    assert read_table(text.encode(encoding), Options()).frame["name"].iloc[-1] == "Müller"


def test_a_sample_may_end_inside_its_only_accent():
    assert encoding_of("name\ncafé".encode()[:-1], "", is_whole=False) == "utf-8"


def test_a_damaged_utf8_file_is_refused():
    data = "name,n\nGröße,1\n".encode() + b"caf\xe9,2\n"
    with pytest.raises(TableError, match="line 3 is not valid utf-8"):
        read_table(data, Options())
    with pytest.raises(ValueError, match="byte 20 is not valid utf-8"):
        decode(data)


def test_a_declared_encoding_wins():
    data = "city,n\nŁódź,1\n".encode("cp1250")
    reading = read_table(data, Options(encoding="cp1250"))
    assert (reading.frame["city"][0], reading.assumed_encoding) == ("Łódź", "")
    assert decode(data, "cp1250") == ("city,n\nŁódź,1\n", "")
    assert declared_encoding("<meta charset=ISO-8859-1>é".encode()) == "cp1252"


def test_the_status_names_the_code_page_of_any_file(tmp_path):
    (tmp_path / "1.csv").write_text("name,n\nSmith,1\n", "cp1252")
    (tmp_path / "2.csv").write_text("name,n\nMüller,2\n", "cp1252")
    flow = Flow()
    step = flow.read_table(str(tmp_path))
    statuses = flow.run(wait=True).engine.statuses()
    assert step.output()["name"].tolist() == ["Smith", "Müller"]
    expected = '2 rows as cp1252 ("Müller"), 2 columns; set Encoding if the word is wrong'
    assert statuses[step.id].text == expected
