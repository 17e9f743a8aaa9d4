"""The shared twin of a flow document: its size, its texts."""

import subprocess
import sys
from pathlib import Path

import pytest
from pycrdt import Doc

from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.ysync import FlowSync, read_entries, write_entries

LARGE = """
from pathlib import Path
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.ysync import FlowSync, read_entries

entries = [
    {"id": f"n{i:015x}", "type": "function", "z": "t", "name": f"node {i}", "func": "return msg;",
     "x": i % 100 * 200, "y": i // 100 * 60, "wires": [[f"n{i + 1:015x}"]]}
    for i in range(20_000)
]
sync = FlowSync(FlowDocument(entries))
assert [entry["id"] for entry in read_entries(sync.doc)] == [entry["id"] for entry in entries]
lines = Path("/proc/self/status").read_text().splitlines()
print(next(int(line.split()[1]) // 1024 for line in lines if line.startswith("VmHWM")))
"""
"""Prints the most memory that the process had. (`getrusage` counts what started it, too.)"""


@pytest.mark.integration
@pytest.mark.skipif(not Path("/proc/self/status").exists(), reason="only Linux has /proc")
def test_a_flow_of_20_000_nodes_is_shared_in_less_than_600_mb():
    peak = subprocess.run([sys.executable, "-c", LARGE], capture_output=True, text=True, check=True)
    assert int(peak.stdout) < 600


def test_all_entries_of_a_flow_arrive_by_one_update():
    doc, updates = Doc(), []
    write_entries(doc, [{"id": "old", "type": "debug"}])
    subscription = doc.observe(lambda event: updates.append(event.update))
    entries = [{"id": str(number), "type": "debug"} for number in range(450)]
    write_entries(doc, entries)
    doc.unobserve(subscription)
    assert len(updates) == 1
    assert read_entries(doc) == entries


def test_half_an_emoji_is_written_as_node_js_writes_it():
    document = FlowDocument(
        [{"id": "a", "type": "debug", "name": "cut \ud83d", "half": {"\ude00": 1}}]
    )
    sync = FlowSync(document)
    document.update("a", {"info": ["\ud83d", "\ud83d\ude00", "😀"]})
    assert read_entries(sync.doc) == [
        {
            "id": "a",
            "type": "debug",
            "name": "cut \ufffd",
            "half": {"\ufffd": 1},
            "info": ["\ufffd", "😀", "😀"],
        }
    ]


def test_a_node_drawn_in_the_middle_stands_there_in_python():
    document = FlowDocument([{"id": id, "type": "debug"} for id in "abc"])
    sync, browser = FlowSync(document), Doc()
    browser.apply_update(sync.doc.get_update())
    write_entries(browser, [{"id": id, "type": "debug"} for id in "axbc"])
    sync.receive(browser.get_update(sync.doc.get_state()))
    assert [entry["id"] for entry in document] == list("axbc")
