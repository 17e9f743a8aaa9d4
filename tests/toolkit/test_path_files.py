"""One function decides which files a path means."""

from pathlib import Path

import pytest

from vgd_kernel.toolkit.runtime.path_files import files_at

FILES = "2.csv 10.csv a.md _x.csv .x.csv ~$x.csv k=1/p.csv old/o.md old/.git/g.md _temporary/t.csv"


@pytest.mark.parametrize(
    ("location", "options", "expected"),
    [
        ("", {}, "2.csv 10.csv a.md k=1/p.csv"),
        ("*.csv", {}, "2.csv 10.csv"),
        ("**/*.csv", {}, "2.csv 10.csv k=1/p.csv"),
        ("_temporary/*", {}, "_temporary/t.csv"),
        ("_x.csv", {}, "_x.csv"),
        ("missing/*.csv", {}, ""),
        ("*.csv", {"everything": True}, "2.csv 10.csv _x.csv ~$x.csv"),
        ("ol*", {"everything": True}, "old/o.md"),
        ("", {"everything": True, "only": ["*.MD"]}, "a.md old/o.md"),
        ("", {"everything": True, "only": ["*.md", "!old/*"]}, "a.md"),
    ],
)
def test_the_files_of_a_path(tmp_path, location, options, expected):
    folder = tmp_path / "sales [2026]"
    for name in FILES.split():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch()
    files = files_at(str(folder / location), **options)
    assert [Path(each).relative_to(folder).as_posix() for each in files] == expected.split()
