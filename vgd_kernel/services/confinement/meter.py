"""Samples a sandbox worker's resource usage and reports exceeded limits."""

import os
import time

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.toolkit.security.confinement import Policy, SandboxError, Violation

MAX_THREADS = 64
MAX_FILES = 1000

IDLE_SHARE = 0.1
"""Share of a core that a worker may use indefinitely while it has no job and sends nothing."""

LOADING_S, LOADING_CPU_S = 60.0, 10.0
"""Minimum limits for the first job, which imports libraries and loads models."""

INTERPRETER_MIB = 256
"""Resident memory beyond the limit: libraries, and pages shared with the zygote."""


def limit_error(kind: Violation, seen: str, setting: str = "") -> SandboxError:
    """Return the error of a worker that was killed at a limit."""
    action = (
        f"Change the code, or increase the sandbox's {setting}." if setting else "Change the code."
    )
    error = SandboxError(f"the code {seen} and was killed. {action}", kind)
    error.seen = f"the code {seen}"
    return error


def memory_error(policy: Policy) -> SandboxError:
    """Return the error of a worker that needed too much memory."""
    return limit_error(
        "memory", f"needed more than {policy.memory_mib} MiB of memory", "memory_mib"
    )


class Meter:
    """Checks one worker's limits. A job is timed from the first check at which it is oldest."""

    def __init__(self, process: psutil.Process, policy: Policy, scratch: str = "") -> None:
        """Without a worker's ``scratch`` folder, check only time and memory."""
        self._process, self._scratch = process, scratch
        self._policy = policy
        self._job = -1
        self._since_s = self._looked_s = time.monotonic()
        self._cpu_before_s = 0.0

    def check_limits(self, job: int, *, is_loading: bool, has_sent: bool) -> SandboxError | None:
        """Return the error to kill the worker with, if it exceeded a limit.

        Args:
            job: Its oldest open job, or 0.
            is_loading: Whether that is its first job.
            has_sent: Whether it sent anything since the last check.
        """
        process, policy, now_s = self._process, self._policy, time.monotonic()
        try:
            with process.oneshot():
                cpu_s = sum(process.cpu_times()[:2])
                threads, resident = process.num_threads(), process.memory_info().rss
        except psutil.Error:  # it has exited, which its socket reports
            cpu_s, threads, resident = self._cpu_before_s, 0, 0
        if job != self._job or (has_sent and not job):
            self._job, self._since_s, self._cpu_before_s = job, now_s, cpu_s
        elif not job:
            allowance_s = IDLE_SHARE * (now_s - self._looked_s)
            self._cpu_before_s = min(cpu_s, self._cpu_before_s + allowance_s)
        self._looked_s = now_s
        max_s = max(policy.time_s, LOADING_S if is_loading else 0)
        max_cpu_s = max(policy.cpu_s, LOADING_CPU_S if is_loading else 0)
        if self._scratch and threads > MAX_THREADS:
            return limit_error("processes", f"started more than {MAX_THREADS} threads")
        if resident >> 20 > policy.memory_mib + INTERPRETER_MIB:
            return memory_error(policy)
        if cpu_s - self._cpu_before_s > max_cpu_s:
            return limit_error("cpu", f"used more than {max_cpu_s:g} s of CPU time", "cpu_s")
        if job and now_s - self._since_s > max_s:
            return limit_error("time", f"did not return within {max_s:g} s", "time_s")
        if self._scratch and _is_overfull(self._scratch, policy.scratch_mib << 20):
            limit = f"{policy.scratch_mib} MiB or {MAX_FILES:,} files"
            return limit_error(
                "output", f"wrote more than {limit} to its scratch folder", "scratch_mib"
            )
        return None


def _is_overfull(scratch: str, max_bytes: int) -> bool:
    folders, files, size = [scratch], 0, 0
    while folders:
        try:
            with os.scandir(folders.pop()) as entries:
                for entry in entries:
                    files, size = files + 1, size + entry.stat(follow_symlinks=False).st_size
                    if files > MAX_FILES or size > max_bytes:
                        return True
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
        except FileNotFoundError, NotADirectoryError:
            continue
        except OSError:  # what cannot be measured may hold anything
            return True
    return False
