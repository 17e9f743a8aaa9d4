"""The README's examples work as written, and the table of extras is complete."""

from __future__ import annotations

import csv
import re
import shutil
import tomllib
from collections import Counter
from pathlib import Path

import httpx
import pytest
from ports import free_port

from vgd_kernel import equipment
from vgd_kernel.services.guide import guide_files

ROOT = Path(__file__).parents[2]
README = (ROOT / "README.md").read_text("utf-8")
PIPELINE, WEBHOOK = re.findall(r"```python\n(.*?)```", README, re.S)


def test_the_pipeline_writes_a_report_and_returns_its_table(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shutil.copy(guide_files()["1_start/sales.csv"], tmp_path)
    monkeypatch.chdir(tmp_path)
    expected: Counter[str] = Counter()
    for row in csv.DictReader(Path("sales.csv").read_text("utf-8").splitlines()):
        if int(row["units"]) > 40:
            expected[row["region"]] += int(row["units"])
    *statements, last_line = PIPELINE.splitlines()
    names: dict = {}
    exec("\n".join(statements), names)
    assert "north" in Path("sales.report.html").read_text("utf-8")
    assert eval(last_line, names).set_index("region")["units"].to_dict() == expected


def test_the_webhook_answers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_HTTP_PORT", str(port := free_port()))
    # as in a new kernel: an earlier test may have cached services with another port
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)
    (address,) = re.findall(r"<http://127\.0\.0\.1:1880(/\S+)>", README)
    names: dict = {}
    exec(WEBHOOK, names)
    with names["hello"].live:
        assert httpx.get(f"http://127.0.0.1:{port}{address}", timeout=60).text == "Hello, Ada"


def test_every_extra_for_users_is_listed() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    page = (ROOT / "notebooks/reference/installation.md").read_text("utf-8")
    listed = re.findall(r"^\| `(\w+)` \|", page, re.M)
    assert set(listed) == project["optional-dependencies"].keys() - {"dev", "docs"}
