"""The search of the marker test finds a secret however it is packed."""

import base64
import gzip
import io
import json
import random
import tarfile
import zlib

from leaks import Search, marker

from vgd_kernel.system.sqlite import opened


def test_a_marker_is_found_in_base64_in_a_compressed_value_of_a_database_in_an_archive(tmp_path):
    padding = random.Random(1).randbytes(20_000).hex()  # the value spans several pages
    flow = json.dumps([padding, base64.b64encode(f"ada:{marker('deep')}".encode()).decode()])
    with opened(tmp_path / "a.sqlite", "CREATE TABLE t (flow BLOB)") as database:
        database.execute("INSERT INTO t VALUES (?)", (zlib.compress(flow.encode()),))
    with tarfile.open(fileobj=(packed := io.BytesIO()), mode="w") as archive:
        archive.add(tmp_path / "a.sqlite", "a.sqlite")
    search = Search()
    search.look("backup", gzip.compress(packed.getvalue()))
    search.look("clean", padding.encode())
    assert list(search.found) == ["backup!a.sqlite"]
