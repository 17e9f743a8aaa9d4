"""The cached palette equals the one that is described from the classes."""

import json
import os
import subprocess
import sys

import pytest

from vgd_kernel.model import Node, NodeSpec, installed
from vgd_kernel.model.catalog.palette import palette
from vgd_kernel.services import palette_cache
from vgd_kernel.services.palette_cache import cached_palette


@pytest.fixture
def file(tmp_path, monkeypatch):
    (tmp_path / "unwritable").touch()
    files = [tmp_path / "unwritable/palette", tmp_path / "state/palette"]
    monkeypatch.setattr(palette_cache, "_cache_files", lambda: files)
    return files[1]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["my own", "read table"])
def test_an_added_or_overriding_type_is_listed_as_without_the_cache(file, name):
    class Own(Node):
        spec = NodeSpec(type=name, category="function", color="#E2D96E", icon="function")

    cached_palette(installed())
    registry = installed().copy()
    registry.add(Own)
    assert cached_palette(registry) == palette(registry)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("damage", [lambda _: "other code\n[]", lambda text: text[:200]])
def test_an_outdated_or_damaged_file_is_replaced(file, damage):
    types = cached_palette(installed())
    text = file.read_text()
    file.write_text(damage(text))
    assert cached_palette(installed()) == types
    assert file.read_text() == text


def test_an_edit_changes_the_fingerprint_and_a_running_process_has_none(tmp_path, monkeypatch):
    monkeypatch.setattr(palette_cache, "_PACKAGE", tmp_path)
    fingerprint, source = palette_cache.code_fingerprint.__wrapped__, tmp_path / "node.py"
    source.touch()
    assert fingerprint() is None
    os.utime(source, (1, 1))
    before = fingerprint()
    os.utime(source, (2, 2))
    assert fingerprint() not in (None, before)


@pytest.mark.integration
def test_another_process_gets_its_own_palette_without_importing_a_node(tmp_path):
    palette_cache.builtin_palette()
    code = """
import json, sys
from vgd_kernel.model import installed
from vgd_kernel.services.palette_cache import cached_palette, palette
types = cached_palette(installed())
imported = [name for name in sys.modules if name.startswith("vgd_") and ".nodes." in name]
print(json.dumps([imported, types == palette(installed())]))
"""
    elsewhere = {**os.environ, "TZ": "Asia/Tokyo", "HOME": str(tmp_path)}
    printed = subprocess.check_output((sys.executable, "-c", code), cwd=tmp_path, env=elsewhere)
    assert json.loads(printed) == [[], True]
