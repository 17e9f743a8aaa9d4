"""The zygote's control protocol: fixed-size integers, which touch few memory pages."""

from __future__ import annotations

import struct

ORDER = struct.Struct("<BQQ")
"""A command and two arguments."""

FORK, REAP = range(2)
"""``FORK`` takes the bytes of memory and of a file, and comes with the two sockets of the worker.
``REAP`` takes a process id."""

REPLY = struct.Struct("<qq")
"""To ``FORK`` the process id and the name of its scratch folder, or 0 and an ``errno``; to ``REAP``
the exit code. The first one says that the zygote is ready."""
