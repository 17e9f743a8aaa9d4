"""The micro-benchmarks run, and cover what is promised."""

import subprocess
import sys
from pathlib import Path

import pytest
import stored_run

HERE = Path(__file__).parent
PROMISED = {
    "hop": [""],
    "clone": ["small", "middle", "large"],
    "clone-of-ten": ["small", "middle", "large"],
    "typed-input": [
        *("msg", "flow", "global", "str", "num", "bool", "json"),
        *("bin", "date", "jsonata", "env", "re"),
    ],
    "node": [
        *("junction", "change-set", "change-move", "change-delete", "switch", "range", "template"),
        *("rbe", "split-of-10", "join-of-10", "csv-read-10-rows", "csv-write-10-rows"),
        *("json-read", "json-write", "function-python", "function-javascript-batch"),
        *("change-set-deep", "change-jsonata", "switch-first-of-3", "template-one-name"),
        *("template-section", "debug-off", "debug-on", "sort-of-10", "batch-of-10"),
        *("xml-read", "xml-write", "yaml-read", "yaml-write", "html"),
    ],
}


@pytest.mark.long("bench/test_run.py")
def test_the_hop_the_clone_each_typed_input_and_each_hot_node_have_a_figure(tmp_path):
    command = [sys.executable, str(HERE / "run.py"), "--quick", "--only", "micro"]
    command += ["--output", str(tmp_path)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    rows = {row.name: row for row in stored_run.read(tmp_path).parts["micro"]}
    promised = {
        f"{group}-{name}".rstrip("-") for group, names in PROMISED.items() for name in names
    }
    assert promised <= set(rows)
    for row in rows.values():
        assert row.unit == "ns"
        assert row.value > 0
        assert row.samples >= 2


def test_a_test_run_does_not_collect_them(pytestconfig):
    patterns = pytestconfig.getini("python_files")
    assert [file for pattern in patterns for file in (HERE / "micro").glob(pattern)] == []
