"""ARCHITECTURE.md points to code that exists."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


def exists(name):
    folder = ROOT / ("server_ext" if name.startswith("vgd_server/") else "vgd_kernel")
    return any(
        path.is_file()
        for path in (folder / name, folder / f"{name}.py", folder / name / "__init__.py")
    )


@pytest.mark.parametrize("heading", ["The reading path", "Journeys", "Processes", "Rules"])
def test_the_files_that_a_section_names_exist(heading):
    page = (ROOT / "ARCHITECTURE.md").read_text("utf-8")
    section = page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    names = re.findall(r"`(\w+/[\w/.]+)`", section)
    assert names
    assert [name for name in names if not exists(name)] == []
