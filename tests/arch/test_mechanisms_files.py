"""Files, locks, SQLite, encodings and durations have one implementation each."""

import re
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

# mechanism: (what betrays a copy, the endings of the paths where it is no copy)
MECHANISMS = {
    "system.files.atomic_writer": (
        r"\bos\.replace\(|\b(draft|beside|temp\w*|tmp\w*|part|unfinished)\.(replace|rename)\("
        r"[^,\n]*\)|delete=False",
        (),
    ),
    "system.files.atomic_writer or sync_folder": (r"\bos\.fsync\(", ("audit/log.py",)),  # appends
    "system.files.lock_file": (
        r"\b(fcntl\.(flock|lockf)|msvcrt\.locking)\b",
        ("nodered/ports.py",),  # locks single bytes, one per port
    ),
    "system.sqlite.connect": (r"(?m)^[^\"\n]*\bsqlite3\.connect\((?!\":memory:)", ()),
    "system.encodings": (r"(from|import) (charset_normalizer|chardet)\b", ()),
    "model.times": (
        r'"(h|hr|hours?)": 3_?600\b|\(3_?600, "h|\("h(ours?)?", 3_?600',
        # Node-RED's fields have a fixed choice of units; InfluxDB's are precisions in nanoseconds.
        ("model/times.py", "function/delay.py", "function/trigger.py", "influx.py"),
    ),
}


@cache
def sources():
    files = (*ROOT.glob("vgd_kernel/**/*.py"), *ROOT.glob("server_ext/**/*.py"))
    named = {file.relative_to(ROOT).as_posix(): file for file in files}
    return {
        name: file.read_text("utf-8")
        for name, file in named.items()
        if not name.startswith("vgd_kernel/system/") and "/node_modules/" not in name
    }


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_no_module_has_its_own_copy(mechanism):
    pattern, allowed = MECHANISMS[mechanism]
    copies = [
        name
        for name, text in sources().items()
        if not name.endswith(allowed) and re.search(pattern, text)
    ]
    assert copies == [], f"Use vgd_kernel.{mechanism}."
