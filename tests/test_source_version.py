"""Different code builds with a different version, so that pip upgrades."""

import json
import os
import subprocess

import pytest
from packaging.version import Version

from vgd_kernel._source_version import source_version


def git(root, *arguments, day=1):
    date = f"2026-01-{day:02}T00:00:00Z"
    person = ("-c", "user.name=A", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false")
    subprocess.run(
        ["git", *person, *arguments], cwd=root, check=True, capture_output=True,
        env={**os.environ, "GIT_COMMITTER_DATE": date},
    )  # fmt: skip


def write(root, declared, code):
    (root / "vgd_kernel").mkdir(parents=True, exist_ok=True)
    (root / "package.json").write_text(json.dumps({"version": declared}))
    (root / "vgd_kernel/app.py").write_text(code)


def commit(root, declared, code, day):
    write(root, declared, code)
    git(root, "add", ".")
    git(root, "commit", "-m", "change", day=day)
    return Version(source_version(root))


def test_versions_grow_from_commit_to_commit_and_through_a_release(tmp_path):
    git(tmp_path, "init")
    first = commit(tmp_path, "0.3.0-dev", "a", day=1)
    second = commit(tmp_path, "0.3.0-dev", "b", day=2)
    commit(tmp_path, "0.3.0", "b", day=3)
    git(tmp_path, "tag", "v0.3.0")
    release = Version(source_version(tmp_path))
    not_raised = commit(tmp_path, "0.3.0", "c", day=4)
    raised = commit(tmp_path, "0.4.0-dev", "c", day=5)
    assert first.public == "0.3.0.dev20260101000000"
    assert str(release) == "0.3.0"
    assert Version("0.2.0") < first < second < release < not_raised < raised


@pytest.mark.parametrize("is_checkout", [True, False])
def test_every_change_that_is_not_committed_gives_another_version(tmp_path, is_checkout):
    write(tmp_path, "0.3.0-dev", "a")
    if is_checkout:
        git(tmp_path, "init")
        commit(tmp_path, "0.3.0-dev", "a", day=1)
    versions = {source_version(tmp_path)}
    for name in ("app.py", "new.py"):
        (tmp_path / "vgd_kernel" / name).write_text("b")
        versions.add(source_version(tmp_path))
    assert len(versions) == 3


def test_what_a_build_generates_does_not_change_the_version(tmp_path):
    write(tmp_path, "0.3.0-dev", "a")
    before = source_version(tmp_path)
    for folder in ("__pycache__", "notebook/static"):
        (tmp_path / "vgd_kernel" / folder).mkdir(parents=True)
        (tmp_path / "vgd_kernel" / folder / "generated").write_text("b")
    assert source_version(tmp_path) == before


def test_an_archive_of_a_release_has_its_version_inside_another_repository(tmp_path):
    git(tmp_path, "init")
    commit(tmp_path, "9.0.0-dev", "a", day=1)
    write(tmp_path / "vendor", "0.3.0", "a")
    assert source_version(tmp_path / "vendor") == "0.3.0"
