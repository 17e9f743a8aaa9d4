"""Node-RED's ``localfilesystem`` context store: one JSON file per scope.

The folder is ``DIR/BASE`` with ``global/global.json``, ``FLOW/flow.json`` and ``FLOW/NODE.json``.
The files are interchangeable with Node-RED's (``context/localfilesystem.js``) and are written
atomically.
"""

import itertools
import json
import logging
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import PlatformError, ThrownError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.services.contexts.write_behind import WriteBehind
from vgd_kernel.system.encodings import marked_encoding
from vgd_kernel.system.files import file_stamp, write_atomic
from vgd_kernel.toolkit.js.kinds import ObjectValue
from vgd_kernel.toolkit.js.values import in_order, to_json_text
from vgd_kernel.toolkit.runtime.context_stores import ScopeId

logger = logging.getLogger(__name__)

_GLOBAL = "global"
_Stamp = tuple[int, int, int]


class LocalFiles:
    """A context store in JSON files. Create it in a thread, then use it on one loop.

    Attributes:
        values: Scope to its values.
        refresh: Reads a scope again when its file was changed by others; None with a cache.
    """

    def __init__(self, folder: Path, *, cache: bool = True, flush_interval_s: float = 30.0) -> None:
        """Create the folder if needed, and load its files.

        Without ``cache``, every access checks the file for external changes, and changes are
        written immediately instead of after ``flush_interval_s``.

        Raises:
            PlatformError: The folder cannot be created or read.
        """
        self.synchronize: Callable[[ScopeId], None] = lambda scope: None
        self.exact: Callable[[ScopeId, Any], Any] = lambda scope, key: self.values[scope][key]
        self._folder = folder
        self._stamps: dict[ScopeId, _Stamp | None] = {}
        self._circular: set[ScopeId] = set()
        self._refused: set[tuple[ScopeId, Any]] = set()
        self.refresh: Callable[[ScopeId], None] | None = None if cache else self._refresh
        self._writer: WriteBehind[ScopeId] = WriteBehind(
            f"the context folder {folder}",
            self._encode,
            self._write,
            interval_s=flush_interval_s if cache else 0.0,
        )
        try:
            folder.mkdir(parents=True, exist_ok=True)
            self.values = {scope: self._load(scope) for scope in tuple(_scopes(folder))}
        except OSError as error:
            raise PlatformError(
                f"Cannot use the context folder {folder}: {error.strerror}. Make it readable and "
                "writable, or choose another folder."
            ) from None

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Write the file of the scope later."""
        self._writer.mark(scope)

    def removed(self, scope: ScopeId) -> None:
        """Remove the file of the scope later."""
        self._writer.mark(scope)

    async def flush(self) -> bool:
        """Write what changed so far; False when it could not be written."""
        return await self._writer.flush()

    async def close(self) -> None:
        """Write what changed; the store is not used any more."""
        await self._writer.close()

    def _path(self, scope: ScopeId) -> Path:
        node, colon, flow = scope.partition(":")
        if scope == _GLOBAL:
            parts = (_GLOBAL, _GLOBAL)
        else:
            parts = (flow, node) if colon else (scope, "flow")
        return self._folder.joinpath(*map(_file_name, parts[:1]), f"{_file_name(parts[1])}.json")

    def _load(self, scope: ScopeId) -> dict[Any, Any]:
        path = self._path(scope)
        try:
            return self._read(scope)
        except ValueError as error:
            aside = _free_name(path)
            path.replace(aside)
            logger.warning(
                "The context file %s is not a valid JSON object: %s. Its values were not loaded, "
                "and it was renamed to %s. Fix it and move it back.",
                path, error, aside.name,
            )  # fmt: skip
            return {}

    def _read(self, scope: ScopeId) -> dict[Any, Any]:
        path = self._path(scope)
        self._stamps[scope] = file_stamp(path)
        data = path.read_bytes()
        return read_text(data.decode(marked_encoding(data) or "utf-8", "surrogatepass"))

    def _refresh(self, scope: ScopeId) -> None:
        """Reload the file if it changed; keep the old values while it is invalid."""
        path = self._path(scope)
        if self._writer.dirty(scope) or file_stamp(path) == self._stamps.get(scope):
            return
        try:
            self.values[scope] = self._read(scope)
        except FileNotFoundError:
            self.values.pop(scope, None)
        except (OSError, ValueError) as error:
            logger.warning("Cannot read the context file %s: %s", path, error)

    def _encode(self, scope: ScopeId) -> bytes | None:
        self.synchronize(scope)
        values = self.values.get(scope)
        if values is None:
            return None
        try:
            text, circular = write_text(values)
        except ThrownError:
            writable = {key: item for key, item in values.items() if self._fits(scope, key, item)}
            text, circular = write_text(writable)
        if circular and scope not in self._circular:
            logger.warning("The context %s contains a circular reference, which was removed", scope)
        (self._circular.add if circular else self._circular.discard)(scope)
        return text.encode("utf-8", "surrogatepass")

    def _fits(self, scope: ScopeId, key: Any, value: Any) -> bool:
        """Return whether JSON can hold a value, and warn once if it cannot."""
        try:
            write_text({key: value})
        except ThrownError as error:
            if (scope, key) not in self._refused:
                logger.warning("Could not save %r in the context %s: %s", key, scope, error)
            self._refused.add((scope, key))
            return False
        return True

    def _write(self, batch: Mapping[ScopeId, bytes | None]) -> None:
        for scope, data in batch.items():
            path = self._path(scope)
            if data is None:
                path.unlink(missing_ok=True)
                if path.parent.is_dir() and not any(path.parent.iterdir()):
                    path.parent.rmdir()
            else:
                path.parent.mkdir(parents=True, exist_ok=True)
                write_atomic(path, data)
            self._stamps[scope] = file_stamp(path)


def _file_name(id: str) -> str:
    """Return an id as the name of a file; one that would leave the folder goes in hex."""
    if id in ("", "..") or id[0] in ".%" or "/" in id or "\\" in id or "\0" in id:
        return "%" + id.encode("utf-8", "surrogatepass").hex()
    return id


def _scopes(folder: Path) -> Iterator[ScopeId]:
    for inside in sorted(folder.iterdir()):
        if inside.name.startswith(".") or not inside.is_dir():
            continue
        for file in sorted(inside.glob("*.json")):
            if inside.name == _GLOBAL:
                if file.stem == _GLOBAL:
                    yield _GLOBAL
            else:
                flow = _id(inside.name)
                yield flow if file.stem == "flow" else f"{_id(file.stem)}:{flow}"


def _id(name: str) -> str:
    return bytes.fromhex(name[1:]).decode("utf-8", "surrogatepass") if name[:1] == "%" else name


def _free_name(path: Path) -> Path:
    numbers = itertools.count(1)
    return next(
        aside
        for aside in (path.with_name(f"{path.name}.corrupt-{number}") for number in numbers)
        if not aside.exists()
    )


# Node-RED's file format: JSON indented by four spaces, Buffers as lists, circular references
# dropped.


def write_text(values: Mapping[Any, Any]) -> tuple[str, bool]:
    """Return a scope's JSON, and whether a circular reference was dropped.

    Raises:
        ValueError: It is nested more than 200 levels deep.
        ThrownError: It holds a BigInt.
    """
    try:
        return to_json_text(values, 4), False
    except ValueError:
        return to_json_text(_cut(values, ()), 4), True


def _cut(value: Any, around: tuple[int, ...]) -> Any:
    value = value.for_json() if isinstance(value, ObjectValue) else value
    if not isinstance(value, (dict, list, tuple)):
        return value
    if id(value) in around:
        return UNDEFINED
    around = (*around, id(value))
    if isinstance(value, dict):
        return {key: _cut(item, around) for key, item in in_order(value).items()}
    return [_cut(item, around) for item in value]


def read_text(text: str) -> dict[str, Any]:
    """Return the values of a scope.

    Raises:
        ValueError: The text is no JSON object.
    """
    try:
        values = json.loads(text) if text else {}
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    if not isinstance(values, dict):
        raise ValueError(f"it contains a {type(values).__name__}")
    return values
