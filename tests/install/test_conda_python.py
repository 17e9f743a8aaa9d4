"""conda-forge builds Python for an old C library, so it lacks some of Linux's functions."""

import sys

from environments import call

CODE = """
import os, signal
for name in ("copy_file_range", "memfd_create", "pidfd_open", "pidfd_send_signal", "P_PIDFD"):
    vars(os).pop(name, None), vars(signal).pop(name, None)
import vgd_kernel.features.deployments.worker.worker
from vgd_kernel.features.deployments.activity import Activity, ActivityReader
(activity := Activity()).mark("flow")
print(*ActivityReader(os.getpid(), activity.descriptor).read())
"""


def test_a_worker_loads_and_records_its_activity(tmp_path):
    assert call(sys.executable, "-c", CODE, cwd=tmp_path) == "flow\n"
