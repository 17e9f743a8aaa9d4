"""load, chunk, embed and vector store: an index that follows a folder."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from email.message import EmailMessage
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from sample_documents import scan

from vgd_kernel import VectorStore
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.documents.nodes.chunk import split_text
from vgd_kernel.features.documents.nodes.retrieve import Retrieve
from vgd_kernel.features.documents.vectors.encoders import LocalEmbedder
from vgd_kernel.model.errors import CallError, FlowError, PeerError

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

LOAD = ("load", {"path": "docs"})


def counts(msg):
    return {name: count for name, count in msg["payload"].items() if count}


@pytest.mark.parametrize("embed", [(), ("embed",)])
def test_only_what_has_changed_is_embedded_again(folder, chain, embed):
    flow = chain(LOAD, "chunk", *embed, "vector store")
    assert counts(flow.call()) == {"added": 3, "embedded": 6, "chunks": 6}
    assert counts(flow.call()) == {"unchanged": 3, "chunks": 6}
    (folder / "house.md").write_text("# Canteen\nLunch is at one.\n# Parking\nCars go to level 2.")
    (folder / "pump.pdf").rename(folder / "renamed.pdf")
    shutil.rmtree(folder / "office")
    changes = {"added": 1, "updated": 1, "removed": 2, "embedded": 1, "chunks": 4}
    assert counts(flow.call()) == changes


def test_a_folder_prunes_only_its_own_files(folder, chain):
    store = chain("load", "vector store")
    chain("vector store").call({"payload": {"text": "A note.", "metadata": {"source": "docs/n"}}})
    shutil.copytree(folder / "office", "docs2")
    store.call("docs2")
    store.call("docs")
    shutil.rmtree(folder)
    with pytest.raises(CallError, match="File or folder not found"):
        store.call("docs")
    folder.mkdir()
    assert counts(store.call("docs")) == {"removed": 3, "chunks": 3}
    assert counts(chain("vector store").call({"remove": "docs/n"})) == {"removed": 1, "chunks": 2}


def test_files_that_another_load_node_reads_stay_until_they_are_gone(indexed, folder, chain):
    (folder / ".private").mkdir()
    (folder / ".private/note.txt").write_text("A note.")
    chain("load", "vector store").call("docs/.private")
    with chain(("load", {"path": "docs", "patterns": "*.md"}), "vector store").run() as run:
        assert counts(run.call()) == {"unchanged": 1, "chunks": 7}
        for name in ("pump.pdf", "office", ".private/note.txt"):
            change = {"event": "update", "filename": str(folder / name)}
            assert counts(run.call(change)) == {"chunks": 7}
        (folder / "pump.pdf").unlink()
        assert counts(run.call()) == {"unchanged": 1, "removed": 1, "chunks": 5}


def test_uploads_of_one_name_in_different_folders_both_stay(folder, chain):
    with chain("load", "vector store").run() as run:
        run.call({"payload": b"900", "filename": "north/lease.txt"})
        second = run.call({"payload": b"1200", "filename": "south/lease.txt"})
    assert counts(second) == {"added": 1, "embedded": 1, "chunks": 2}


def test_a_folder_that_cannot_be_listed_keeps_its_documents(indexed, chain, monkeypatch):
    def iterdir(path, original=Path.iterdir):  # permissions do not apply to root
        if path.name == "office":
            raise PermissionError(13, "Permission denied")
        return original(path)

    monkeypatch.setattr(Path, "iterdir", iterdir)
    summary = counts(chain(LOAD, "vector store").call())
    assert "Permission denied" in summary.pop("skipped")["docs/office"]
    assert summary == {"unchanged": 2, "chunks": 6}


def test_an_unmounted_folder_keeps_its_documents(folder, chain, monkeypatch):
    flow = chain(LOAD, "vector store")
    with monkeypatch.context() as mounted:
        mounted.setattr(os.path, "ismount", lambda path: str(path).endswith("office"))
        flow.call()
    (folder / "office/travel.docx").unlink()
    (folder / "pump.pdf").unlink()
    summary = counts(flow.call())
    assert "no longer mounted" in summary.pop("skipped")["docs/office"]
    assert summary == {"unchanged": 1, "removed": 1, "chunks": 4}
    assert flow.call()["payload"]["chunks"] == 4


def test_a_renamed_folder_is_reported_and_can_be_removed(indexed, folder, chain):
    folder.rename("manuals")
    summary = counts(chain(LOAD, "vector store").call({"event": "remove", "filename": str(folder)}))
    assert (summary["chunks"], list(summary["skipped"])) == (6, ["docs"])
    summary = counts(chain("load", "vector store").call("manuals"))
    assert "renamed to manuals" in summary.pop("skipped")["docs"]
    assert summary == {"added": 3, "chunks": 12}
    assert counts(chain("vector store").call({"remove": "docs/"})) == {"removed": 3, "chunks": 6}


def test_gaps_and_unknown_files_reach_the_status_the_log_and_the_message(folder, chain):
    mail = EmailMessage()
    mail.set_content("Signed.")
    mail.add_attachment(scan("Rent"), "application", "pdf", filename="lease.pdf")
    (folder / "order.eml").write_bytes(bytes(mail))
    (folder / "plan.dwg").write_bytes(b"AC1032")
    with chain(("load", {"path": "docs", "ocr": "off"}), "vector store").run() as run:
        summary = run.call()["payload"]
    log, status = str(run.logs()), str(run.events())
    assert "lease.pdf was not read: page 1 has no text" in summary["gaps"]["docs/order.eml"][0]
    assert list(summary["skipped"]) == ["docs/plan.dwg"]
    assert "order.eml is incomplete" in log
    assert "plan.dwg: unknown file type" in log
    assert "4 read, 1 skipped, 1 incomplete" in status


def test_files_without_an_extension_share_one_note(folder, chain):
    for name in ("LICENSE", "Makefile", "office/LICENSE"):
        (folder / name).write_text("text")
    with chain(("load", {"path": "docs"}), "vector store").run() as run:
        assert len(run.call()["payload"]["skipped"]) == 3
    (note,) = run.logs()
    assert note.level == "info"
    assert "without an extension: LICENSE, Makefile." in note.text


@pytest.mark.parametrize("edge", ["", "|"])
def test_a_table_keeps_its_header_in_every_passage(edge):
    lines = ["part | price", "--- | ---", *(f"seal {n} | {n}" for n in range(40))]
    lines = [f"{edge}{line}{edge}" for line in lines]
    pieces = split_text("\n".join(lines), 90, 20)
    assert all(piece.split("\n")[:2] == lines[:2] and len(piece) <= 90 for piece in pieces)
    assert [row for piece in pieces for row in piece.split("\n")[2:]] == lines[2:]


def test_a_row_that_is_longer_than_a_passage_names_its_columns():
    text = "Parts\n\npart | use\n--- | ---\nseal | Keeps the oil in. Keeps dust out.\n\nEnd"
    assert split_text(text, 26, 0) == [
        "Parts\n\npart: seal",
        "use: Keeps the oil in.",
        "use: Keeps dust out.\n\nEnd",
    ]


def test_an_unreadable_file_is_skipped_and_its_passages_stay(indexed, folder, chain):
    (folder / "pump.pdf").write_bytes(b"torn")
    (folder / "house.md").write_text("")
    summary = counts(chain(LOAD, "chunk", "vector store").call())
    assert summary["skipped"]["docs/house.md"] == "house.md contains no text."
    assert "Could not read pump.pdf" in summary.pop("skipped")["docs/pump.pdf"]
    assert summary == {"unchanged": 1, "removed": 1, "chunks": 4}


def test_a_message_of_a_watch_node_loads_only_the_change(indexed, folder, chain):
    (folder / "new.txt").write_text("Bikes go to the yard.")
    (folder / "new.tmp").write_text("Half a file.")
    shutil.rmtree(folder / "office")
    with chain(LOAD, "chunk", "vector store").run() as run:

        def change(name):
            return counts(run.call({"event": "update", "filename": str(folder / name)}))

        assert change("new.txt") == {"added": 1, "embedded": 1, "chunks": 7}
        assert change("new.tmp") == {"chunks": 7}
        assert change("office") == {"removed": 1, "chunks": 5}
        assert counts(run.call()) == {"unchanged": 3, "chunks": 5}


def test_many_files_and_many_requests_do_not_block_each_other(folder, chain):
    for number in range(40):
        (folder / f"{number}.txt").write_text("The same text.")
    load = ("load", {"path": "docs", "patterns": "*.txt"})
    summaries = chain(load, "chunk", "embed", "vector store").map(range(10))
    assert [summary["chunks"] for summary in summaries] == [40] * 10


def test_join_collects_a_folder_and_bytes_are_a_file(folder, chain):
    files = chain(("load", {"path": "docs", "metadata": {"team": "a"}}), "join").call()["payload"]
    assert [file[0]["metadata"]["file"] for file in files] == [
        "house.md",
        "office/travel.docx",
        "pump.pdf",
    ]
    assert files[2][1]["metadata"] == {
        "team": "a",
        "source": "docs/pump.pdf",
        "file": "pump.pdf",
        "page": 2,
    }
    upload = chain("load").call({"payload": b"# A\nb", "filename": "../x.md"})
    assert upload["payload"][0]["metadata"] == {
        "heading": "A",
        "source": "upload:x.md",
        "file": "x.md",
    }


@pytest.mark.parametrize(
    ("node", "reason"),
    [("load", 'a file, folder or URL'), ("chunk", "a string or"), ("embed", "a string or"),
     ("vector store", "a string or"), ("retrieve", "a question")],
)  # fmt: skip
def test_a_payload_of_the_wrong_kind_is_named(folder, chain, node, reason):
    with pytest.raises(CallError, match=f"17.*{reason}"):
        chain(node).call(17)


@given(st.text("ab .\n。", max_size=300), st.integers(20, 60), st.integers(0, 100))
def test_chunks_keep_to_their_size_and_lose_nothing(text, size, overlap):
    assert all(len(piece) <= size and piece in text for piece in split_text(text, size, overlap))
    assert "".join("".join(split_text(text, size, 0)).split()) == "".join(text.split())


def test_chunks_end_with_paragraphs_and_overlap_by_sentences():
    assert split_text("One two. Three.\n\nFour. Five six.", 26, 0) == [
        "One two. Three.",
        "Four. Five six.",
    ]
    assert split_text("One two three. Four. Five six.", 22, 8) == [
        "One two three. Four.",
        "Four. Five six.",
    ]


def test_any_langchain_embeddings_serve_and_a_collection_refuses_another_model(indexed, chain):
    fields = {
        "kind": "class",
        "model": "langchain_core.embeddings:DeterministicFakeEmbedding",
        "options": '{"size": 384}',
    }
    other = {"other": ("embedding model", fields)}
    with pytest.raises(CallError, match=r"a vector from langchain_core.* from Xenova/all-MiniLM"):
        chain(("vector store", {"embeddings": "other"}), **other).call("A text.")
    place = {"embeddings": "other", "collection": "second"}
    chain(("vector store", place), **other).call(["One.", "Two."])
    best = chain(("retrieve", place), **other).call("Two.")["payload"][0]
    assert (best["text"], best["distance"]) == ("Two.", pytest.approx(0, abs=1e-5))


def test_a_store_that_is_deleted_while_the_flow_runs_is_made_anew(folder, chain):
    with chain("vector store").run() as run:
        run.call("One.")
        for file in Path().glob("vectors.db*"):
            file.unlink()
        run.call("Two.")
    with VectorStore("vectors.db") as store:
        assert store.execute("SELECT text FROM vgd_chunks") == [("Two.",)]


@pytest.mark.asyncio
async def test_a_form_offers_the_collections_of_its_file(tmp_path):
    node = Retrieve(file=str(tmp_path / "v.db"))
    with pytest.raises(FlowError, match=r"v\.db has no collections yet"):
        await node.choices("collection", runtime_services().__getitem__)
    assert list(tmp_path.iterdir()) == []
    with VectorStore(node.file) as store:
        for name in ("b", "a"):
            store.add({"text": "t", "vector": [1]}, collection=name)
    assert await node.choices("collection", runtime_services().__getitem__) == ["a", "b"]


def test_the_whole_path_needs_no_langchain(folder):
    code = """
import sys
from vgd_kernel import Flow
flow = Flow()
last = flow.add("inject") >> flow.add("load", path="docs")
for node in ("chunk", "embed", "vector store"):
    last = last >> flow.add(node)
last = last >> flow.add("template", template="lunch")
for node in ("retrieve", "rerank", "answer", "debug"):
    last = last >> flow.add(node)
print(flow.call(timeout_s=250)["sources"][0]["citation"])
print([name for name in sys.modules if name.startswith(("langchain", "faiss", "pandas"))])
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert done.stdout.splitlines() == ["house.md, Canteen", "[]"], done.stderr


def test_an_upload_can_be_named_without_its_folder(folder, chain):
    def remove(source):
        return chain("vector store").call({"remove": source})["payload"]["chunks"]

    with chain("load", "vector store").run() as run:
        for name in ("lease.txt", "north/lease.txt", "south/lease.txt"):
            summary = run.call({"payload": name.encode(), "filename": name})["payload"]
    assert "may be an earlier version" in summary["skipped"]["upload:lease.txt"]
    assert remove("upload:lease.txt") == 2
    with pytest.raises(CallError, match="Include its folder"):
        remove("upload:lease.txt")
    assert [remove("upload:north/lease.txt"), remove("upload:lease.txt")] == [1, 0]


@pytest.mark.parametrize("embed", [(), ("embed",)])
@pytest.mark.parametrize(("name", "word"), [("house.md", "Lunch"), ("pump.pdf", "pump")])
def test_a_file_that_cannot_be_embedded_is_named(folder, chain, monkeypatch, embed, name, word):
    passages = LocalEmbedder.passages

    def limited(self, texts):
        if word in " ".join(texts):
            raise PeerError("The rate limit was reached.")
        return passages(self, texts)

    monkeypatch.setattr(LocalEmbedder, "passages", limited)
    with chain(LOAD, "chunk", *embed, "vector store").run() as run:
        run.send("load", {})
        run.send("load", {"event": "update", "filename": str(folder / "office")})
        assert run.wait(60)
        first, second = run.values("debug")
        assert [line for line in run.logs() if f"index docs/{name}" in line.text]
        assert (first["added"], list(first["skipped"])) == (2, [f"docs/{name}"])
        assert "rate limit" in second["skipped"][f"docs/{name}"]
        monkeypatch.setattr(LocalEmbedder, "passages", passages)
        assert run.call()["payload"]["skipped"] == {}
        fills = [e.fill for e in run.events() if "passages" in getattr(e, "text", "")]
    assert fills == ["yellow", "yellow", "green"]


def test_a_file_that_is_lost_on_the_way_is_named(folder, chain):
    code = "return None if 'Lunch' in str(msg['payload']) else msg"
    summary = chain(LOAD, ("python", {"code": code}), "vector store").call()["payload"]
    assert "did not reach" in summary["skipped"]["docs/house.md"]


@pytest.mark.parametrize("embed", [(), ("embed",)])
def test_a_call_indexes_the_other_files_before_it_fails(folder, chain, monkeypatch, embed):
    passages = LocalEmbedder.passages

    def limited(self, texts):
        if "poison" in " ".join(texts):
            raise PeerError("Refused.")
        return passages(self, texts)

    monkeypatch.setattr(LocalEmbedder, "passages", limited)
    for name in ("a.txt", "m.txt"):
        (folder / name).write_text("poison")
    with pytest.raises(CallError, match=r"^node.*docs/a.txt: Refused.\n.*docs/m.txt: Refused.$"):
        chain(LOAD, "chunk", *embed, "vector store").call()
    assert counts(chain("vector store").call({"remove": "none"})) == {"chunks": 6}
