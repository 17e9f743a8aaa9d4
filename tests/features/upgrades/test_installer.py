"""From a version or wheel to an environment beside this one, with real uv and tiny wheels."""

import subprocess
from importlib.metadata import version

import pytest
from wheels import wheel

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import download
from vgd_kernel.features.environments.settings import EnvironmentSettings
from vgd_kernel.features.upgrades.release import from_index, from_wheel, lock_for
from vgd_kernel.features.upgrades.upgrader import install
from vgd_kernel.features.upgrades.versions import Base, Versions
from vgd_kernel.model.errors import FlowError

pytestmark = pytest.mark.asyncio

MAIN = "vgd_kernel/cli/main.py"
FILES = {"vgd_kernel/__init__.py": "", MAIN: "", "vgd_kernel/features/upgrades/__init__.py": ""}
NOTHING = {"requirements": [], "constraints": [], "pins": []}


@pytest.fixture
def cache(tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONPATH", raising=False)
    return Cache(tmp_path / "cache", EnvironmentSettings(package_index=str(tmp_path / "index")))


async def installed(tmp_path, cache, needs=NOTHING):
    lock = await lock_for(await from_index("9", cache), needs, cache)
    for each in lock.wheels.values():
        await download(each, cache)
    return await install(Versions(tmp_path), "ab", lock, Base.of_process(), cache, timeout_s=600)


@pytest.mark.integration
@pytest.mark.parametrize("has_uv", [True, False])
async def test_the_new_environment_has_the_changes_and_all_other_packages(
    tmp_path, cache, monkeypatch, has_uv
):
    monkeypatch.setattr("vgd_kernel.features.upgrades.upgrader.has_uv", lambda: has_uv)
    wheel(tmp_path / "index", "visualgriddev", "9", FILES, ["cronsim>=99", "msgspec"])
    wheel(tmp_path / "index", "cronsim", "99")
    result = await installed(tmp_path, cache, NOTHING | {"requirements": ["cronsim>=99"]})
    assert (result.version, result.hidden) == ("9", {"cronsim": version("cronsim")})
    assert result.fingerprint == Base.of_process().fingerprint()
    code = "import cronsim, msgspec; print(cronsim.VERSION, msgspec.__version__)"
    output = subprocess.check_output([Versions(tmp_path).python("ab"), "-c", code], text=True)
    assert output.split() == ["99", version("msgspec")]


@pytest.mark.integration
async def test_a_version_that_cannot_be_imported_is_removed(tmp_path, cache):
    wheel(tmp_path / "index", "visualgriddev", "9", FILES | {MAIN: "import absent"})
    with pytest.raises(FlowError, match="No module named 'absent'"):
        await installed(tmp_path, cache)
    assert list(Versions(tmp_path).folder.iterdir()) == []


@pytest.mark.integration
@pytest.mark.parametrize("line", ["other", "cronsim @ file:///absent", "-r absent.txt"])
async def test_a_device_gets_only_what_the_version_requires(tmp_path, cache, line):
    wheel(tmp_path / "index", "visualgriddev", "9", FILES, ["cronsim"])
    with pytest.raises(FlowError, match=r"does not require|not a package name"):
        await installed(tmp_path, cache, NOTHING | {"requirements": [line]})


async def test_an_unusable_wheel_is_refused(tmp_path, cache):
    good, old = wheel(tmp_path, "visualgriddev", "9", FILES), wheel(tmp_path, "visualgriddev", "1")
    for name, content, cause in (
        (good.name, good.read_bytes()[:-30], "not a zip file"),
        (old.name, good.read_bytes(), "contains version 9"),
        (old.name, old.read_bytes(), "does not support remote upgrades"),
        ("other-9-py3-none-any.whl", good.read_bytes(), "contains other"),
        (f"../{good.name}", good.read_bytes(), "not a valid wheel"),
    ):
        with pytest.raises(FlowError, match=cause):
            from_wheel(name, content, cache)
