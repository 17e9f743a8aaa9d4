"""Skips the garbage collections at exit if they have nothing to finish.

At exit, Python frees all modules object by object, which takes a fifth of a short script's time.
That also flushes and closes what the script has left open, so `gc.freeze` alone would lose data.
The collections are skipped only if both of these hold after the last exit handler has run:

- No object has a finalizer that could do work.
- No descriptor is open for writing, except the standard streams and Python's own sockets, which
  have no buffer. Objects of C libraries close their files without a finalizer, and this finds them.

Only Linux lists the descriptors of a process in the way that this needs.
"""

import atexit
import gc
import io
import socket
import stat
import sys
import weakref
from functools import cache
from itertools import compress
from pathlib import Path
from types import CoroutineType, GeneratorType, ModuleType
from typing import Any

_DESCRIPTORS = Path("/proc/self/fd")
_STANDARD_DESCRIPTORS = frozenset({0, 1, 2})


@cache
def skip_final_collections() -> None:
    """Arrange that this process exits without collecting garbage, if that loses nothing."""
    # The list of callbacks outlives the last collection, which must not find our globals in use.
    atexit.register(gc.callbacks.append, weakref.proxy(_before_collection))


def _before_collection(phase: str, details: dict[str, int]) -> None:
    # Exit handlers that run after ours may still open files, so this waits for Python's own
    # first collection, which follows them all.
    if phase != "start" or not sys.is_finalizing():
        return
    gc.callbacks.remove(_before_collection)
    try:
        may_skip = _has_nothing_to_finish()
    except Exception:  # noqa: BLE001 - any object may refuse a question; the exit is ordinary then
        return
    if may_skip:
        # Python clears the globals of a module that outlives `sys.modules`, and so releases the
        # user's variables as usual. A frozen cycle keeps the modules alive until then.
        survivors: list[object] = [*filter(_is_user_module, list(sys.modules.values()))]
        survivors.append(survivors)
        gc.freeze()


def _has_nothing_to_finish() -> bool:
    descriptors = _writable_descriptors() - _STANDARD_DESCRIPTORS
    objects = gc.get_objects()
    types = list(map(type, objects))
    finalized_types = {kind for kind in set(types) if hasattr(kind, "__del__")}
    for value in compress(objects, map(finalized_types.__contains__, types)):
        if type(value) is socket.socket:
            descriptors.discard(value.fileno())
        elif not _is_finished(value):
            return False
    return not descriptors


def _writable_descriptors() -> set[int]:
    """Return the open descriptors to which buffered data could still be written."""
    descriptors = set()
    for link in list(_DESCRIPTORS.iterdir()):
        try:
            is_writable = link.lstat().st_mode & stat.S_IWUSR  # the link's mode is the access mode
            target = str(link.readlink())
        except FileNotFoundError:  # the descriptor of this listing
            continue
        if is_writable and target not in ("anon_inode:[eventpoll]", "anon_inode:[eventfd]"):
            descriptors.add(int(link.name))
    return descriptors


def _is_finished(value: Any) -> bool:
    """Return whether an object's finalizer is known to do nothing but warn."""
    kind = type(value)
    if kind is GeneratorType:
        return not value.gi_suspended
    if kind is CoroutineType:
        return value.cr_frame is None
    if kind in (io.StringIO, io.BytesIO):
        return True
    if kind.__module__ == "_io":
        return value.closed or any(value is stream for stream in _standard_streams())
    if kind.__module__ == "subprocess":
        return value.returncode is not None
    if kind.__module__ == "_asyncio":  # a future or a task logs an error that nobody has seen
        return value.done() and not value._log_traceback
    if kind.__module__ == "asyncio.unix_events":  # an event loop, or its watcher of child processes
        return hasattr(value, "run_forever") or hasattr(value, "add_child_handler")
    return False


def _standard_streams() -> list[object]:
    """Return the layers of the standard streams, which Python flushes in any case."""
    layers: list[object] = []
    for stream in filter(None, (sys.__stdin__, sys.__stdout__, sys.__stderr__)):
        layers += [stream, stream.buffer, getattr(stream.buffer, "raw", None)]
    return layers


def _is_user_module(module: ModuleType) -> bool:
    """Return whether a module belongs neither to Python nor to an installed package."""
    namespace = vars(module) if type(module) is ModuleType else {}
    package = namespace.get("__name__", "sys").partition(".")[0]
    is_library = package == "vgd_kernel" or package in sys.stdlib_module_names
    return not (is_library or "site-packages" in str(namespace.get("__file__")))
