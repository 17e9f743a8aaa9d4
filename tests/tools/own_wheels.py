"""Wheels of this checkout under other versions, optionally with a defect."""

from importlib.metadata import distribution
from pathlib import Path

from wheels import wheel

ROOT = Path(__file__).parents[2]

WORKER = "vgd_kernel/features/deployments/worker/worker.py"


def as_version(folder, version):
    """Return a PYTHONPATH under which this checkout reports another version."""
    installed, metadata = distribution("visualgriddev"), f"visualgriddev-{version}.dist-info"
    (path := folder / version / metadata).mkdir(parents=True, exist_ok=True)
    text = installed.read_text("METADATA").replace(installed.version, version, 1)
    (path / "METADATA").write_text(text, "utf-8")
    (path / "entry_points.txt").write_text(installed.read_text("entry_points.txt"))
    return str(path.parent)


def own_wheel(folder, version, appended=None, requires=()):
    """Write what a worker needs; ``appended`` is code for the end of some files, by path."""
    installed = distribution("visualgriddev")
    files = {
        path.relative_to(ROOT).as_posix(): path.read_bytes()
        for path in (ROOT / "vgd_kernel").rglob("*")
        if path.is_file()
        and not {"__pycache__", "labextension", "static"} & set(path.relative_to(ROOT).parts)
    }
    for path, code in (appended or {}).items():
        files[path] += f"\n{code}\n".encode()
    entry_points = installed.read_text("entry_points.txt")
    files[f"visualgriddev-{version}.dist-info/entry_points.txt"] = entry_points
    return wheel(folder, "visualgriddev", version, files, [*installed.requires, *requires])
