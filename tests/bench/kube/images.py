"""Prepares a folder for `kube.node` while there is a network: the runtime and the images."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from releases import PREVIOUS, unpack

from kube.control_plane import ROOT

TAG = "current"

_STORAGE = """\
[storage]
driver = "overlay"
graphroot = "{folder}/store"
runroot = "{folder}/run"
[storage.options.overlay]
skip_mount_home = "true"
"""


def unpack_runtime(folder: Path) -> None:
    """Unpack Debian's packages; installing them would start a service on this machine."""
    _call(folder, "apt-get", "download", "containerd", "runc", "containernetworking-plugins")
    for package in folder.glob("*.deb"):
        _call(folder, "dpkg", "--extract", package, "runtime")


def build(folder: Path, wheel: Path) -> dict[str, str]:
    """Build the real images, and return their names by target."""
    (folder / "storage.conf").write_text(_STORAGE.format(folder=folder))
    arch = _call(folder, "dpkg", "--print-architecture")
    options = ("--arch", arch, "--base", "stand-in", "--out", folder, "--wheel", wheel)
    return {
        target: _call(folder, ROOT / "server_ext/deploy/build.sh", target, *options).split()[0]
        for target in ("worker", "server")
    }


def export(folder: Path, images: dict[str, str]) -> None:
    """Write the images, the same with the previous release's code, and one for pod sandboxes."""

    def derive(base: str, name: str, option: str, *files: str) -> None:
        container = _call(folder, "buildah", "from", "--pull-never", base)
        if files:
            _call(folder, "buildah", "copy", container, *files)
        _call(folder, "buildah", "config", option, container)
        target = f"oci:images:localhost/{name}"
        _call(folder, "buildah", "commit", "--rm", "--disable-compression", container, target)

    overlay = folder / "previous"
    search_path = unpack(PREVIOUS, overlay / "previous").replace(str(overlay), "")
    program = overlay / "opt/vgd/bin/vgd"  # that release has another entry point
    program.parent.mkdir(parents=True)
    program.write_text('#!/bin/sh\nexec /opt/vgd/bin/python -P -m vgd_kernel.cli.main "$@"\n')
    program.chmod(0o755)
    compiling = ("-m", "compileall", "-q", "--invalidation-mode=unchecked-hash", "previous")
    _call(folder, sys.executable, *compiling)
    derive(images["worker"], "pause:1", "--cmd=sleep 86400")
    for target, image in images.items():
        name, older = f"visualgriddev-{target}", f"--env=PYTHONPATH={search_path}"
        derive(image, f"{name}:{TAG}", f"--label=tag={TAG}")
        derive(image, f"{name}:{PREVIOUS}", older, "previous", "/")


def _call(folder: Path, *command: str | Path) -> str:
    variables = os.environ | {"CONTAINERS_STORAGE_CONF": str(folder / "storage.conf")}
    # an interrupted buildah leaves its mounts behind, so they must end with a namespace
    command = ("unshare", "--mount", "--propagation=private", *command)
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True)
    assert done.returncode == 0, f"{command}: {done.stderr[-3000:]}"
    return done.stdout.strip()
