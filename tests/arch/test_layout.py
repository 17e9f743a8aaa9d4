"""How the project is laid out: folders, and names that must not stand anywhere."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

from bundled_libraries import RUNTIME, locked_versions

ROOT = Path(__file__).parents[2]
FOLDERS = {
    ".ci", ".github", "binder", "labextension", "notebooks", "server_ext", "tests", "vgd_kernel",
}  # fmt: skip
FILES = {
    ".gitattributes", ".gitignore", ".npmrc", ".oxfmtrc.json", ".oxlintrc.json", "ARCHITECTURE.md",
    "CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "Makefile", "README.md", "hatch_build.py",
    "install.json", "package-lock.json", "package.json", "pyproject.toml", "requirements.lock",
    ".python-version",
}  # fmt: skip


def tracked() -> list[str]:
    listed = subprocess.run(
        ["git", "ls-files"], cwd=ROOT, capture_output=True, text=True, check=True
    )
    return [name for name in listed.stdout.splitlines() if (ROOT / name).exists()]


def sources() -> list[Path]:
    kinds = {".js", ".mjs", ".py", ".ts", ".tsx"}
    return [ROOT / name for name in tracked() if Path(name).suffix in kinds]


def test_the_top_level_is_what_the_design_says() -> None:
    top = {name.split("/")[0] for name in tracked() if "/" in name}
    files = {name for name in tracked() if "/" not in name}
    assert top <= FOLDERS
    assert files <= FILES


def test_nothing_draws_from_the_users_random_generator() -> None:
    draw = re.compile(r"(?<![\w.`])random\.(random|uniform|choices?|sample|shuffle|\w*rand\w+)\(")
    files = [*(ROOT / "vgd_kernel").rglob("*.py"), *(ROOT / "server_ext").rglob("*.py")]
    texts = {str(file): file.read_text("utf-8") for file in files}
    assert [name for name, text in texts.items() if "random." in text and draw.search(text)] == []


def test_no_module_is_called_utils_or_helpers() -> None:
    stems = {Path(name).stem for name in tracked()}
    assert stems & {"utils", "util", "helpers", "helper", "misc", "common_utils"} == set()


def test_only_the_settings_read_the_environment() -> None:
    """The host module copies it for clients and child processes, which need no settings."""
    packages = [ROOT / "vgd_kernel", ROOT / "server_ext"]
    readers = [
        str(path.relative_to(ROOT))
        for package in packages
        for path in package.rglob("*.py")
        # a process that gets its variables with its task may set them
        if re.search(r"os\.(environ(?!\.update\()|getenv)\b", path.read_text("utf-8"))
    ]
    assert sorted(readers) == [
        "vgd_kernel/features/jobs/running/kernel_imports.py",  # in a kernel without this package
        "vgd_kernel/settings.py",
        "vgd_kernel/system/host.py",
    ]


def test_no_work_is_left_undone_in_the_code() -> None:
    words = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")
    found = [str(path) for path in sources() if words.search(path.read_text("utf-8"))]
    assert [path for path in found if path != __file__] == []


def test_the_locks_hold_no_addresses_of_registries() -> None:
    python = (ROOT / "requirements.lock").read_text("utf-8")
    assert "://" not in python
    for lock in (ROOT / "package-lock.json", *ROOT.glob("*/*/*/runtime/package-lock.json")):
        packages = json.loads(lock.read_text("utf-8"))["packages"]
        assert [
            name for name, entry in packages.items() if "://" in entry.get("resolved", "")
        ] == []


def test_the_bundled_libraries_have_the_versions_of_node_reds() -> None:
    assert locked_versions(ROOT) == locked_versions(RUNTIME)


def test_make_has_at_most_16_targets_each_with_a_help_line() -> None:
    text = (ROOT / "Makefile").read_text("utf-8")
    phony = re.search(r"^\.PHONY: (.*)$", text, re.M)
    assert phony is not None
    targets = phony[1].split()
    helped = re.findall(r"^([a-z-]+):.*?## .+$", text, re.M)
    assert len(targets) <= 16
    assert sorted(helped) == sorted(targets)
