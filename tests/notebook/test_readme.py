"""The README's example works as written, and the table of extras is complete."""

from __future__ import annotations

import csv
import re
import shutil
import tomllib
from pathlib import Path

import httpx
import pytest
from ports import free_port

from vgd_kernel import equipment
from vgd_kernel.services.guide import guide_files

ROOT = Path(__file__).parents[2]
README = (ROOT / "README.md").read_text("utf-8")


def test_the_example_writes_a_report_and_answers_a_webhook(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (code,) = re.findall(r"```python\n(.*?)```", README, re.S)
    assert len(code.splitlines()) == 5
    shutil.copy(guide_files()["sales.csv"], tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_HTTP_PORT", str(port := free_port()))
    # as in a new kernel: an earlier test may have cached services with another port
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)
    (address,) = re.findall(r"<http://127\.0\.0\.1:1880(/\S+)>", README)
    names: dict = {}
    exec(code, names)
    with names["flow"].live as run:
        assert run.wait(120)
        assert httpx.get(f"http://127.0.0.1:{port}{address}", timeout=60).text == "Hello, Ada"
        rows = csv.DictReader(Path("sales.csv").read_text("utf-8").splitlines())
        expected = [int(row["units"]) for row in rows if int(row["units"]) > 40]
        assert list(run.output("filter-rows")["units"]) == expected
    assert "north" in Path("sales.report.html").read_text("utf-8")


def test_every_extra_for_users_is_listed() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    page = (ROOT / "notebooks/reference/installation.md").read_text("utf-8")
    listed = re.findall(r"^\| `(\w+)` \|", page, re.M)
    assert set(listed) == project["optional-dependencies"].keys() - {"dev", "docs"}
