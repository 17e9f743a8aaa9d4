"""The code that a notebook uses from its folder, found without running it."""

from __future__ import annotations

import re
from pathlib import Path

from vgd_kernel.features.jobs.running.folder import RUNS
from vgd_kernel.features.jobs.running.notebook_parameters import code_of, read_notebook
from vgd_kernel.features.jobs.running.parameters import TargetError

_USES = re.compile(
    r"\bimport(?:\b|_module)|__import__|%run\b|\bsource\(|sys\.path\b|\.flow\.json|^\s*!"
)
_SUFFIXES = (".py", ".ipynb", ".R", ".sh", ".flow.json")


def local_code(notebook: Path, sources: list[str]) -> dict[str, str]:
    """Return the source of each local file that a notebook may use, by its relative path.

    These are the modules, packages, scripts, flows and notebooks in its folder that are named on a
    line that imports or runs something, there or in another such file. So it errs toward too many.

    Args:
        notebook: The notebook.
        sources: Its own code.
    """
    folder, pending = notebook.parent, list(sources)
    code: dict[str, str] = {}
    seen, children = {RUNS}, {child.name for child in folder.iterdir()}
    while pending:
        # the code of a node is a string in the code of its flow
        lines = pending.pop().replace("\\\n", " ").replace("\\n", "\n").splitlines()
        uses = " ".join(filter(_USES.search, lines))
        for name in set(re.findall(r"[\w-]+", uses)) - seen:
            seen.add(name)
            package = folder.glob(f"{name}/**/*") if name in children else ()
            for file in (*folder.glob(f"{name}.*"), *package):
                path = file.relative_to(folder)
                if file != notebook and _is_code(path) and file.is_file():
                    code[path.as_posix()] = source = _source_of(file)
                    pending.append(source)
    return code


def _is_code(path: Path) -> bool:
    is_copy = any(part == RUNS or part.startswith(".") for part in path.parent.parts)
    return path.name.endswith(_SUFFIXES) and not is_copy


def _source_of(file: Path) -> str:
    try:
        if file.suffix == ".ipynb":  # without its outputs
            return "\n".join(code_of(read_notebook(file)))
        return file.read_bytes().decode(errors="backslashreplace")
    except (OSError, TargetError):
        return ""  # if the notebook does use it, its run says so


__all__ = ("local_code",)
