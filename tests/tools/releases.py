"""The sources of earlier releases, out of the repository's history."""

import io
import os
import subprocess
import tarfile
import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[2]

RELEASES = {"0.1.0": "6cc8c83", "0.2.0": "508be9f9"}
PREVIOUS = "0.2.0"
"""The release that benchmarks compare with."""

SNAPSHOTS = {"0.3.0.dev0": "9f3c9dd7"}
"""Commits between releases whose stored files have to stay readable."""

BASELINES = {"0.3.0.dev1": "abb2e909", "0.3.0.dev2": "23c8213c", "0.3.0.dev3": "47170916f"}
"""Later snapshots, whose stored files have to stay readable too."""

LATEST = "0.3.0.dev4"
"""The last release, whose manual's programs have to run on today's code."""

COMMITS = RELEASES | SNAPSHOTS | BASELINES | {LATEST: "ebaa15fa1"}


def git(*arguments: str) -> bytes:
    """Return the output of a git command that reads the history."""
    done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, check=False)
    assert done.returncode == 0, f"Run `git fetch --unshallow` first: {done.stderr.decode()}"
    return done.stdout


def extract(release: str, folder: Path, *paths: str) -> None:
    """Write some files and folders of a release or snapshot into a folder."""
    with tarfile.open(fileobj=io.BytesIO(git("archive", COMMITS[release], *paths))) as archive:
        archive.extractall(folder)


def unpack(release: str, folder: Path) -> str:
    """Unpack a release or snapshot; return the PYTHONPATH under which it replaces today's code."""
    extract(release, folder, "vgd_kernel", "server_ext/vgd_server", "pyproject.toml")
    groups = tomllib.loads((folder / "pyproject.toml").read_text())["project"]["entry-points"]
    metadata = folder / f"visualgriddev-{release}.dist-info"
    metadata.mkdir()
    (metadata / "METADATA").write_text(f"Name: visualgriddev\nVersion: {release}\n")
    (metadata / "entry_points.txt").write_text(
        "".join(
            f"[{group}]\n" + "".join(f"{name} = {target}\n" for name, target in points.items())
            for group, points in groups.items()
        )
    )
    return os.pathsep.join((str(folder), str(folder / "server_ext")))
