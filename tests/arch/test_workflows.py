"""The workflows of GitHub: ours, and the one that a new package of nodes gets."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
import yaml

from vgd_kernel.services.authoring.scaffold import package_files

ROOT = Path(__file__).parents[2]
WORKFLOW = ROOT / ".github/workflows/ci.yml"


@pytest.mark.needs("actionlint")
def test_actionlint_finds_nothing(tmp_path: Path) -> None:
    of_package = tmp_path / "ci.yml"
    of_package.write_text(package_files("a", (), 2030)[".github/workflows/ci.yml"], "utf-8")
    files = [*WORKFLOW.parent.glob("*.yml"), of_package]
    linted = subprocess.run(["actionlint", *files], capture_output=True, text=True)
    assert linted.returncode == 0, linted.stdout + linted.stderr


def test_the_jobs_together_run_all_of_ci() -> None:
    job = yaml.safe_load(WORKFLOW.read_text("utf-8"))["jobs"]["test"]
    shares = [f"test-integration ARGS=--share={number}/4" for number in range(1, 5)]

    assert {"run": "make ${{ matrix.target }}"} in job["steps"]
    assert {"test", "check", *shares} <= set(job["strategy"]["matrix"]["target"])


def test_only_jobs_that_follow_the_tests_on_a_tag_may_write() -> None:
    workflow = yaml.safe_load(WORKFLOW.read_text("utf-8"))
    jobs = workflow["jobs"]

    assert workflow["permissions"] == {}
    writers = [job for job in jobs.values() if "write" in job["permissions"].values()]
    assert writers
    for job in writers:
        assert job["if"] == "github.ref_type == 'tag'"
        assert "test" in job["needs"]


def test_nothing_is_published_before_windows_and_macos_have_passed() -> None:
    jobs = yaml.safe_load(WORKFLOW.read_text("utf-8"))["jobs"]

    for name in ("publish-package", "publish-images", "publish-docs"):
        assert "platforms" in jobs[name]["needs"]


def test_the_audit_covers_every_npm_lock_of_the_product() -> None:
    audit = yaml.safe_load(WORKFLOW.with_name("audit.yml").read_text("utf-8"))
    locks = [ROOT / "package-lock.json", *ROOT.glob("vgd_kernel/features/*/*/package-lock.json")]

    folders = {lock.parent.relative_to(ROOT).as_posix() for lock in locks}
    assert set(audit["jobs"]["npm"]["strategy"]["matrix"]["folder"]) == folders


def test_dependabot_covers_every_npm_lock_of_the_product() -> None:
    updates = yaml.safe_load((ROOT / ".github/dependabot.yml").read_text("utf-8"))["updates"]
    npm = [each for each in updates if each["package-ecosystem"] == "npm"]
    folders = [folder for each in npm for folder in each.get("directories") or [each["directory"]]]

    locks = {ROOT / folder.lstrip("/") / "package-lock.json" for folder in folders}
    assert locks == {ROOT / "package-lock.json", *ROOT.glob("vgd_kernel/*/*/*/package-lock.json")}
