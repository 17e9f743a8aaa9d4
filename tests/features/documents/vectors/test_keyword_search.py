"""Keyword search in any script, also in stores of the previous release; filters on any type."""

import os
import sqlite3
import subprocess
import sys
from contextlib import closing

import apsw
import numpy as np
import pytest
from releases import unpack

from vgd_kernel import VectorStore
from vgd_kernel.features.documents.vectors import database, keyword_search
from vgd_kernel.features.documents.vectors.database import connect

TEXTS = {
    "leave": "员工每年有十五天带薪年假，请假需要提前一周申请。",
    "printer": "如果打印机显示错误代码E417请先关闭电源。",
    "pump": "水泵的最大工作压力是四十巴，每两千小时需要更换密\n封圈。",
    "password": "パスワードは九十日ごとに変更してください。",
    "room": "会議室の予約は前日までにお願いします。",
    "holiday": "พนักงานมีวันลาพักร้อนสิบห้าวันต่อปี",
    "parking": "ที่จอดรถอยู่ชั้นสองของอาคาร",
    "canteen": "식당은 정오에 문을 엽니다.",
    "book": "यह किताब नई है",
    "scribe": "यह कातिब नया है",
    "seal": "Die Dichtung hält ein Jahr.",
    "street": "Hauptstraße",
    "light": "ışık",
    "warranty": "Η εγγύηση",
    "brand": "⚠️Warning: the Acme™ ﬁlter is for Müller.",
}
DOCUMENTS = [{"text": text, "metadata": {"source": name}} for name, text in TEXTS.items()]
QUESTIONS = {
    "密封圈": "pump", "密封": "pump", "泵": "pump", "年假有多少天？": "leave", "E417": "printer",
    "ｅ４１７是什么": "printer", "ﾊﾟｽﾜｰﾄﾞ": "password", "会議室を予約するには？": "room",
    "ลาพักร้อนได้กี่วัน": "holiday", "จอดรถที่ไหน": "parking", "식당이": "canteen",
    "कातिब": "scribe", "warning": "brand", "Acme's": "brand", "filters": "brand", "muller": "brand",
    "Wann wechselt man Dichtungen?": "seal",
    "HAUPTSTRASSE": "street", "IŞIK": "light", "ΕΓΓΥΗΣΗ": "warranty",
}  # fmt: skip
CHECK = "INSERT INTO vgd_words (vgd_words, rank) VALUES ('integrity-check', 1)"


def sources(store, question, **options):
    return [each["citation"] for each in store.search(question, **{"mode": "words", **options})]


def best(store, mode="words"):
    return {each: "".join(sources(store, each, mode=mode, count=1)) for each in QUESTIONS}


@pytest.mark.integration
def test_words_are_found_in_any_script_and_english_vectors_do_not_bury_them():
    with VectorStore() as store:
        store.add(DOCUMENTS)
        assert best(store) == QUESTIONS
        assert best(store, "hybrid") == QUESTIONS


@pytest.mark.integration
def test_a_store_of_release_0_2_is_migrated_and_other_writers_keep_working(tmp_path):
    file, env = tmp_path / "v.db", {**os.environ, "PYTHONPATH": unpack("0.2.0", tmp_path)}

    def in_old_release(code):
        script = f"from vgd_kernel import VectorStore\nwith VectorStore('v.db') as store: {code}"
        subprocess.run([sys.executable, "-c", script], cwd=tmp_path, env=env, check=True)

    documents = [each | {"vector": [1, n]} for n, each in enumerate(DOCUMENTS)]
    in_old_release(f"store.add({documents!a}); assert not store.search('E417', mode='words')")
    with closing(connect(file)) as connection:
        before = connection.execute("SELECT * FROM vgd_chunks").fetchall()
    with closing(apsw.Connection(str(file), flags=apsw.SQLITE_OPEN_READONLY)) as reading:
        database.update_word_index(reading)
        assert keyword_search.best(reading, 1, "E417", 5, None) == [2]
    with VectorStore(file) as store:
        assert best(store) == QUESTIONS
        assert store.execute("SELECT * FROM vgd_chunks") == before
        assert store.add(documents)["unchanged"] == len(documents)
        new = {"text": "水泵需要润滑油", "vector": [1, 1], "metadata": {"source": "pump"}}
        in_old_release(f"store.add({new!a})")
        with closing(sqlite3.connect(file)) as plain, plain:
            plain.execute("DELETE FROM vgd_chunks WHERE source = 'printer'")
        assert [sources(store, each) for each in ("润滑", "密封", "E417")] == [["pump"], [], []]
        store.execute(CHECK)


@pytest.mark.parametrize(
    ("condition", "expected"),
    [
        ("80331", "ab"), (80331, "ab"), (80331.0, "ab"), (np.int64(80331), "ab"),
        ("01067", "c"), (1067, "d"), (["1067", 9.5], "de"), ("9.5", ""), (True, "fg"),
        ("true", "fg"), ({"$ne": "80331"}, "cdefghi"), ({"$glob": "80*"}, "ab"),
        ({"$gte": 80000}, "abi"), ({"$gte": "80000", "$lt": "81000"}, "ab"),
        ({"$gt": 9, "$lt": 10}, "e"), ({"$gte": "2020", "$lt": "2021"}, "h"),
        ("9007199254740993", "i"), ("9007199254740992", ""),
    ],
)  # fmt: skip
def test_a_filter_does_not_depend_on_the_type_of_a_value(condition, expected):
    values = [80331, "80331", "01067", 1067, "9.50", True, "true", "2020-05-01", 2**53 + 1]
    with VectorStore() as store:
        store.add([
            {"text": name, "vector": [1], "metadata": {"source": name, "value": value}}
            for name, value in zip("abcdefghi", values, strict=True)
        ])  # fmt: skip
        assert sorted(sources(store, [1], where={"value": condition}, count=9)) == list(expected)
