"""The CPU time and the memory of a process together with its children."""

from __future__ import annotations

import contextlib
import os
import threading
import time
from collections.abc import Iterator

import psutil  # type: ignore[import-untyped]  # it has no types


def cpu_s() -> float:
    """Return the CPU time of this process and of its children, living or not."""
    living = sum(sum(each.cpu_times()[:4]) for each in psutil.Process().children(recursive=True))
    return time.process_time() + sum(os.times()[2:4]) + float(living)


@contextlib.contextmanager
def peak_memory(pid: int, peaks_mb: list[float]) -> Iterator[None]:
    """Append the most memory that the processes have used together, without mapped files."""
    root, done = psutil.Process(pid), threading.Event()
    peaks_mb.append(0)

    def watch() -> None:
        while not done.wait(0.25):
            with contextlib.suppress(psutil.Error):
                sizes = [each.memory_info() for each in (root, *root.children(recursive=True))]
                used = sum(each.rss - getattr(each, "shared", 0) for each in sizes)
                peaks_mb[-1] = max(peaks_mb[-1], used / 1e6)

    (thread := threading.Thread(target=watch)).start()
    try:
        yield
    finally:
        done.set()
        thread.join()
