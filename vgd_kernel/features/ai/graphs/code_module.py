"""Runs a graph's code in its own module, and keeps checkpoints readable after code edits.

LangGraph stores an object with the names of its module and class. Each version of the code is a
module of its own, so the stored module name is replaced with the current one on reading.
"""

import hashlib
import linecache
import secrets
import sys
from collections.abc import Callable
from importlib.util import decode_source
from pathlib import Path
from types import ModuleType
from typing import Any

import msgpack
from langgraph.checkpoint.serde.jsonplus import EXT_PYDANTIC_V2, JsonPlusSerializer

from vgd_kernel.toolkit.runtime.folders import current

_PREFIX = "vgd_graph_"


def new_module(code: str) -> ModuleType:
    """Register an empty module for code; the caller removes it from `sys.modules`."""
    module = ModuleType(_PREFIX + hashlib.sha256(code.encode()).hexdigest()[:12])
    while sys.modules.setdefault(module.__name__, module) is not module:
        module.__name__ = _PREFIX + secrets.token_hex(6)  # another node has the same code
    return module


def execute(code: str, module: ModuleType) -> Any:
    """Run code in a module, and return the module."""
    vars(module).update(current.folder.python_names())
    file = getattr(module, "__file__", f"<node {module.__name__}>")
    linecache.cache[file] = (len(code), None, code.splitlines(keepends=True), file)
    exec(compile(code, file, "exec", dont_inherit=True), vars(module))  # noqa: S102 - its purpose
    return module


def execute_file(name: str, module: ModuleType) -> Any:
    """Run a file in a module, and return the module. The path starts at the flow's folder."""
    file = Path(current.folder.locate(name)).resolve()
    folder = current.folder.path.resolve()
    module.__file__ = str(file)
    if file.is_relative_to(folder):  # for its relative imports
        module.__package__ = ".".join(file.parent.relative_to(folder).parts)
    return execute(decode_source(file.read_bytes()), module)


class CodeSerializer(JsonPlusSerializer):
    """Reads the objects of any version of a node's code as objects of its current classes."""

    def __init__(self, module: ModuleType, warn: Callable[[str], object]) -> None:
        """``warn`` is called once for each stored class that the module lacks."""
        super().__init__(allowed_msgpack_modules=True)
        self._module = module
        self._warn = warn
        self._missing: set[str] = set()

    def loads_typed(self, data: tuple[str, bytes]) -> Any:
        kind, packed = data
        if kind == "msgpack" and _PREFIX.encode() in packed:
            packed = msgpack.packb(self._unpack(packed))
        return super().loads_typed((kind, packed))

    def _unpack(self, data: bytes) -> Any:
        return msgpack.unpackb(data, ext_hook=self._rename, strict_map_key=False, use_list=False)

    def _rename(self, code: int, data: bytes) -> msgpack.ExtType:
        if _PREFIX.encode() not in data:
            return msgpack.ExtType(code, data)
        value = self._unpack(data)
        if code <= EXT_PYDANTIC_V2 and value[0].startswith(_PREFIX):  # module, class, arguments
            self._check_class(value[1])
            value = (self._module.__name__, *value[1:])
        return msgpack.ExtType(code, msgpack.packb(value))

    def _check_class(self, name: str) -> None:
        if not hasattr(self._module, name) and name not in self._missing:
            self._missing.add(name)
            self._warn(
                f"The graph's code has no top-level class {name}, so its stored objects are read "
                f"as plain data. If you renamed the class, add the line: {name} = NewName"
            )
