"""What every run of tests does before it imports anything."""

import atexit
import gc
import logging
import os
import shutil
import tempfile
from collections.abc import Iterator
from functools import cache

import dialing
import home
import httpx
import httpx2
import patience
import programs
import pytest
from _pytest.logging import catching_logs
from hypothesis import HealthCheck, settings

from vgd_kernel.system.patches import defer_iri_grammar

pytest_plugins = ["tiers"]

home.replace()
programs.add_to_path()

# no process of a test announces itself on a real network, or takes a port that another may want
os.environ.update(VGD_MDNS="false", VGD_MESH_PORT="0")

# what one test has read is not cached for the next; the cache's tests bring their own
os.environ["VGD_TABLE_CACHE_MB"] = "0"

# a client takes the only server that runs, which must not be another test process's or the user's
os.environ["JUPYTER_RUNTIME_DIR"] = tempfile.mkdtemp(prefix="vgd-runtime-")
atexit.register(shutil.rmtree, os.environ["JUPYTER_RUNTIME_DIR"], ignore_errors=True)

# else each of hundreds of processes starts threads for NumPy, which spin for a while
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

dialing.guard()

defer_iri_grammar()  # nbformat compiles it at once: 2 s of each of the runs side by side

# a busy machine is no failure: neither the time that examples take nor how long they are drawn
settings.register_profile(
    "busy",
    deadline=None,
    derandomize=True,  # the same examples in every run; --hypothesis-profile=default tries others
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.function_scoped_fixture],
)
settings.load_profile("busy")

# nor is an answer that takes longer than the 5 s for which httpx waits unless it is told otherwise
vars(httpx._config.DEFAULT_TIMEOUT_CONFIG).update(connect=60, read=60, write=60, pool=60)

# else each client, and each call of httpx.get, reads all trusted certificates again: 50 ms
for transports in (httpx._transports.default, httpx2._transports.default):
    transports.create_ssl_context = cache(transports.create_ssl_context)


def _attach_under_lock(self, attach=catching_logs.__enter__):
    """Pytest 9.2 iterates over all loggers without the lock that guards their dictionary.

    That fails while a thread adds one, as the import of Dask does after a test's first deployment.
    """
    with logging._lock:
        return attach(self)


catching_logs.__enter__ = _attach_under_lock

gc.disable()  # until the tests are collected: imports make little garbage


def pytest_collection_finish() -> None:
    gc.enable()
    gc.set_threshold(20_000)  # the default of 700 allocations costs 5 % of the tests' time
    gc.freeze()  # else each full collection looks through all modules and tests again


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    patience.is_raised = item.get_closest_marker("defaults") is None


@pytest.fixture(autouse=True)
def _raised_limits(request: pytest.FixtureRequest) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        if patience.is_raised:
            patience.raise_limits(patch, request.node.nodeid.split("/"))
        yield


@pytest.fixture(autouse=True)
def _only_own_addresses() -> Iterator[None]:
    yield
    refused, dialing.refused[:] = set(dialing.refused), []
    assert not refused, "dialed what no test has set up; use ports.closed_port()"


@pytest.fixture(autouse=True, scope="module")
def _collected() -> Iterator[None]:
    """What a file's tests left open fails there; what they imported is looked through no more."""
    yield
    gc.collect()
    gc.freeze()
