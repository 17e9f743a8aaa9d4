"""Heavy libraries are imported beside the flows."""

import subprocess
import sys

import pytest

from vgd_kernel.toolkit.python.libraries import import_in_background

STARTED = """
import os, threading
from vgd_kernel.features.tables.nodes.dataframe import DataFrame
from vgd_kernel.testing import FakeContext
DataFrame().start(FakeContext())
print(*(thread.name for thread in threading.enumerate()), sep=", ", flush=True)
os._exit(0)
"""


@pytest.mark.starts("python")
def test_a_dataframe_node_loads_its_library_beside_the_flows():
    told = subprocess.run(
        [sys.executable, "-c", STARTED], capture_output=True, text=True, check=True
    )
    assert told.stdout == "MainThread, import pandas\n"


ON_SHORT_THREADS = """
import threading
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
expressions = []
def evaluate():
    expressions.append(compile_jsonata("$sum(a)"))
    print(expressions[-1]({"a": [1, 2]}))
for _ in range(20):
    thread = threading.Thread(target=evaluate)
    thread.start()
    thread.join()
    expressions.clear()
"""


@pytest.mark.exhaustive
@pytest.mark.starts("python")
def test_jsonata_works_after_the_thread_that_first_used_it_has_ended():
    done = subprocess.run([sys.executable, "-c", ON_SHORT_THREADS], capture_output=True, text=True)
    assert (done.returncode, done.stdout, done.stderr) == (0, "3\n" * 20, "")


def test_a_library_that_is_missing_is_told_by_who_needs_it():
    loading = import_in_background("a_library_that_nobody_has")
    loading.join()
    assert import_in_background("a_library_that_nobody_has") is loading
