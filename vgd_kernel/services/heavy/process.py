"""The parent's handle on a subprocess that runs node code."""

import contextlib
import sys
from typing import Any

from vgd_kernel.model.errors import NodeMemoryError
from vgd_kernel.services.heavy.pickling import pack, pack_message, read_parts, unpack, write_parts
from vgd_kernel.system.process import BROKEN_PIPE, PIPE, descendants, kill_all, signal_child, spawn
from vgd_kernel.system.signals import INTERRUPT
from vgd_kernel.toolkit.runtime.folders import FlowFolder

COMMAND = (sys.executable, "-P", "-m", "vgd_kernel.services.heavy.child")


class WorkProcess:
    """A subprocess that runs one call at a time. Methods block, so call them in a thread.

    Attributes:
        has_ended: It takes no more work.
    """

    def __init__(self, folder: FlowFolder) -> None:
        """Start it; it sees the modules that we see.

        Raises:
            OSError: The machine has no room for another process.
        """
        self.has_ended = False
        self._process = spawn(COMMAND, stdin=PIPE, stdout=PIPE, start_new_session=False)
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._requests, self._answers = self._process.stdin, self._process.stdout
        write_parts(self._requests, pack([*sys.path, *folder.added_paths()]))

    def call(self, work: bytes, value: Any, folder: FlowFolder) -> Any:
        """Run the pickled function ``work`` on ``value`` and return its result.

        Raises:
            MessageError: The value cannot be pickled.
            NodeMemoryError: The process exited during the call.
            Exception: Whatever the function raises.
        """
        request = [work, *pack_message(value, folder=folder)]
        try:
            write_parts(self._requests, request)
            answer = read_parts(self._answers)
        except EOFError, OSError:
            self.has_ended = True
            code = self._process.wait()
            raise NodeMemoryError(
                f"The process running this node exited with code {code}. Code -9 usually means "
                "that the machine ran out of memory: send less data at a time, or lower "
                "VGD_HEAVY_WORKERS."
            ) from None
        succeeded, result = unpack(answer, folder)
        if succeeded:
            return result
        raise result

    def interrupt(self) -> None:
        """Raise `KeyboardInterrupt` in the work that it is doing."""
        signal_child(self._process, INTERRUPT)

    def kill(self) -> None:
        """Kill the process immediately; safe to call from any thread."""
        self.has_ended = True
        self._process.kill()

    def close(self) -> None:
        if self._process.poll() is None:
            kill_all(filter(_is_joblib_worker, descendants(self._process.pid)))
        self.kill()
        self._process.wait()
        self._answers.close()
        with contextlib.suppress(BROKEN_PIPE):  # a request was on its way
            self._requests.close()


def _is_joblib_worker(process: Any) -> bool:
    """Recognize a worker that would idle for minutes, and keep a script's output pipe open."""
    with contextlib.suppress(Exception):  # it has ended
        return "popen_loky" in " ".join(process.cmdline())
    return False
