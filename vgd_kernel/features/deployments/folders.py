"""Resolves the folder in which a deployment runs on a worker."""

from pathlib import Path

from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.replicas import deployment_of, is_canary


def folder_on_worker(origin: Origin, directory: Path, *, is_local: bool) -> RunFolder:
    """Return the folder for a revision. Blocks.

    Embedded workers run in the server's root folder. A remote worker's directory stands for that
    root: the flow runs in the same subfolder if the worker has it, and otherwise in the directory
    itself.

    Args:
        is_local: The server started this worker.
    """
    if not origin.folder:
        return RunFolder(directory, on_workers="", checks_inputs=True)
    path = directory / origin.folder
    if not is_local:
        names = (origin.folder, *origin.renamed_from)
        copies = (directory / name for name in names if not Path(name).anchor)
        path = next(filter(Path.is_dir, copies), directory)
    return RunFolder(path, on_workers=origin.folder, checks_inputs=not is_local)


def folder_for_files(directory: Path, copy: str) -> RunFolder:
    """Return the folder of a replica with bundled files."""
    name = deployment_of(copy)
    if is_canary(copy):
        name += "+canary"
    return RunFolder(directory / "deployments" / name, on_workers="", checks_inputs=True)
