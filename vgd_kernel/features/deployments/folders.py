"""Resolves the folder in which a deployment runs on a worker.

Also warns if a worker is too old to use that folder.
"""

from pathlib import Path

from vgd_kernel.engine.folder import ANY_ACCESS, APPENDING, READING, RunFolder
from vgd_kernel.features.deployments.origin import ROOT, Origin
from vgd_kernel.features.deployments.replicas import deployment_of, is_canary
from vgd_kernel.model.errors import PlatformError, Problem
from vgd_kernel.services.cluster.card import FOLDERS, WorkerCard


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
    # A new deployment must not write to a file of another flow that happens to have the same name.
    former = {directory / name: ANY_ACCESS for name in origin.former}
    former.setdefault(directory, READING if is_local else APPENDING)
    return RunFolder(path, former, on_workers=origin.folder, checks_inputs=not is_local)


def folder_for_files(usual: RunFolder, directory: Path, copy: str) -> RunFolder:
    """Return the folder of a replica with bundled files, with the usual one as a fallback."""
    name = deployment_of(copy)
    if is_canary(copy):
        name += "+canary"
    former = {usual.path: APPENDING, **usual.former}
    return RunFolder(directory / "deployments" / name, former, on_workers="", checks_inputs=True)


def problems_of_old_worker(origin: Origin, card: WorkerCard) -> list[Problem]:
    """Return a warning if a worker would ignore the folder of a revision.

    Raises:
        PlatformError: It is one of the server's own, which would use the root folder's files.
    """
    if card.can(FOLDERS) or origin.folder in ("", ROOT):
        return []
    seen = f'worker {card.name} (version {card.version}) ignores the folder "{origin.folder}"'
    if card.embedded:
        raise PlatformError(f"{seen}. Restart the server to replace its workers.")
    action = "Upgrade it. Until then, relative paths are resolved from its working directory."
    return [
        Problem("warning", "", "", "", seen, "a worker of version 0.3 or later", action, "file")
    ]
