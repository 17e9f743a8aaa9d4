"""Writes the helpers of an exported script to a module, without overwriting a user's file."""

import hashlib
import keyword
import sys
from importlib.machinery import PathFinder
from pathlib import Path

from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.files import write_atomic


def module_file(path: str | Path) -> Path:
    """Return the file of a module, whose extension may be left out.

    Raises:
        FlowError: A script beside it could not import it, or would lose a library to it.
    """
    name = Path(path).name.removesuffix(".py")
    if not name.isidentifier() or keyword.iskeyword(name):
        raise FlowError(
            f'Python cannot import the helpers from "{path}". Use a name such as sales_helpers.py.'
        )
    spec = PathFinder.find_spec(name)
    is_package = spec is not None and spec.has_location and spec.submodule_search_locations
    if is_package or name in sys.stdlib_module_names:
        raise FlowError(f'"{path}" would hide the library {name}. Choose another name.')
    return Path(path).expanduser().with_name(f"{name}.py")


def write_module(file: Path, text: str, flow_name: str) -> None:
    """Write a module. It replaces only an earlier export of the same flow that nobody has edited.

    Raises:
        FlowError: Another file has its name, or it cannot be written.
    """
    content = _with_checksum(text, flow_name).encode()
    try:
        if file.is_file() and _is_unedited(file, flow_name):
            write_atomic(file, content)
        else:
            with file.open("xb") as new_file:
                new_file.write(content)
    except FileExistsError:
        raise FlowError(
            f'{file} already exists, and is not an unedited export of the flow "{flow_name}". '
            "Choose another name for the helpers, or delete that file."
        ) from None
    except OSError as error:
        raise FlowError(f"Cannot write the helpers to {file}: {error.strerror}.") from None


def _is_unedited(file: Path, flow_name: str) -> bool:
    content = file.read_text("utf-8", errors="replace")
    return content == _with_checksum(content.partition("\n")[2], flow_name)


def _with_checksum(text: str, flow_name: str) -> str:
    checksum = hashlib.sha256(f"{flow_name}\n{text}".encode()).hexdigest()[:16]
    return f"# A new export replaces this file unless you edit it. Checksum: {checksum}\n{text}"
