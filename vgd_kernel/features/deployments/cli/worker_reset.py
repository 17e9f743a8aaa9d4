"""``vgd worker reset``: give up a worker's identity and flows, to join as a new device."""

import argparse
import json
import shutil
import tempfile
from pathlib import Path

from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.enrollment import JOINED_BY, SCHEDULER
from vgd_kernel.features.deployments.worker.data_directory import (
    home_folder,
    is_in_use,
    wire_logs_folder,
)
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.identity import ENDPOINTS_FILE, FILES, Identity
from vgd_kernel.settings import identity_folder, read_settings


def reset(arguments: argparse.Namespace, workers: Path) -> int:
    """Move the identity, the stored flows and the logs of wires into an archive folder."""
    identity = Identity(arguments.identity or identity_folder(read_settings(Path.cwd())))
    if identity.role != "worker" or arguments.name not in ("", identity.name):
        raise PlatformError(
            f"{identity.folder} contains the identity of the {identity.peer}. Run this command on "
            "the device, or pass the worker's folder with --identity."
        )
    if arguments.join:
        raise PlatformError("Run `vgd worker reset` first, and then `vgd worker --join TOKEN`.")
    home = home_folder(workers, str(identity.authority.serial_number), identity.name)
    if is_in_use(home):
        raise PlatformError(f"Worker {identity.name} is running on this machine. Stop it first.")
    paths = [
        home,
        *(identity.folder / name for name in (*FILES, ENDPOINTS_FILE, SCHEDULER, JOINED_BY)),
    ]
    if not any(map(is_in_use, home.parent.glob("[!.]*"))):  # a machine's workers share them
        paths.insert(0, wire_logs_folder(workers, "", identity))
    try:
        workers.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        archive = tempfile.mkdtemp(prefix=f"reset-{identity.name}-", dir=workers.parent)
        for path in filter(Path.exists, paths):
            shutil.move(path, archive)
    except OSError as error:
        raise PlatformError(f"Cannot reset the worker: {error}. Run this as its user.") from None
    text = (
        f"This machine is no longer {identity.name}. Its key, flows and unsent messages were moved "
        f"to {archive}; delete that folder if you do not need them.\nJoin as a new device with "
        "`vgd worker --join TOKEN@HOST:PORT`, using a token from `vgd ca token`."
    )
    say(json.dumps({"name": identity.name, "archive": archive}) if arguments.json else text)
    return 0
