"""Locking on a server, and installing on a machine that has no index."""

import os
import random
import sys
from types import SimpleNamespace

import pytest
from packaging.tags import Tag
from wheels import serve_index, wheel

from vgd_kernel.features.environments import worker_part
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import _credentials, download, resolve
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.settings import EnvironmentSettings
from vgd_kernel.features.environments.transfer import send_file, send_wheel, send_wheels
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.features.environments.wheels import install
from vgd_kernel.system.live_files import file_digest

pytestmark = pytest.mark.asyncio


class Device:
    def __init__(self, folder):
        self.cache, self.operations, self.sent = Cache(folder, EnvironmentSettings()), {}, 0
        if work := worker_part.attach(self, SimpleNamespace(service=lambda _: self.cache), None):
            work.close()

    async def request(self, op, **fields):
        self.sent += len(fields.get("data", "")) * 3 // 4
        return await self.operations[op](fields)


@pytest.fixture
def server(tmp_path):
    with serve_index(tmp_path, login="ann:s3cret") as url:
        yield Cache(tmp_path / "server", EnvironmentSettings(package_index=url))


@pytest.mark.integration
@pytest.mark.parametrize("is_folder", [False, True])
async def test_a_device_installs_what_the_server_sends(tmp_path, server, is_folder):
    if is_folder:
        server = Cache(server.folder, EnvironmentSettings(package_index=str(tmp_path)))
    wheel(tmp_path, "gauge", "1.0", requires=["gauge-units<2"])
    wheel(tmp_path, "gauge-units", "1.5")
    wheel(tmp_path, "gauge-units", "2.0")
    lock, device = await resolve(["gauge"], server), Device(tmp_path / "device")
    await send_wheels(device, lock, server, print)
    await install(lock, device.cache, "--python", sys.executable, "--target", tmp_path / "site")
    assert "1.5" in (tmp_path / "site/gauge_units/__init__.py").read_text()
    assert "s3cret" not in str(lock.to_json())
    lock.check_allowed(["Gauge", "gauge_*==1.*"])
    with pytest.raises(PackageError, match=r"packages gauge-units==1\.5\. Ask"):
        lock.check_allowed(["gauge", "gauge-units==2.*"])
    with pytest.raises(PackageError, match="not in the lock"):
        await send_wheel(device, lock, server.put(b"of another flow"), server, print)


@pytest.mark.integration
async def test_a_lock_covers_other_platforms_and_pythons(tmp_path, server):
    needs = ['pins; platform_machine == "armv7l"']
    theirs = wheel(tmp_path, "gauge", "1.0", requires=needs, tag="cp313-cp313-linux_armv7l")
    pins = wheel(tmp_path, "pins", "1.0")
    lock = await resolve(["gauge"], server)
    tags = Tag("cp313", "cp313", "linux_armv7l"), Tag("py3", "none", "any")
    selected = lock.select(tags=tags, markers={"platform_machine": "armv7l"})
    assert [each.file for each in selected.values()] == [theirs.name, pins.name]
    assert [each.name for each in lock.applicable()] == ["gauge"]
    with pytest.raises(PackageError, match=r"gauge==1\.0 has no wheel for Python 3"):
        lock.select()


@pytest.mark.integration
async def test_a_wheel_that_changed_after_locking_is_refused(tmp_path, server):
    wheel(tmp_path, "gauge", "1.0")
    (locked,) = (await resolve(["gauge"], server)).wheels.values()
    changed = wheel(tmp_path, "gauge", "1.0", {"gauge.py": "changed = True"})
    with pytest.raises(PackageError, match="does not match its locked"):
        await download(locked, server)
    with pytest.raises(PackageError, match="does not match its locked"):
        await send_file(Device(tmp_path / "device"), changed, locked.sha256)


@pytest.mark.integration
async def test_a_lock_starts_at_the_oldest_python_that_its_packages_support(tmp_path, server):
    wheel(tmp_path, "gauge", "1.0", requires=["pins"], python=">=3.12")
    wheel(tmp_path, "pins", "1.0", python=">=3.12.2,<4")
    wheel(tmp_path, "pins", "2.0", python=">=3.14")
    lock = Lock.from_json((await resolve(["gauge"], server)).to_json())
    selected = lock.select(markers={"python_full_version": "3.12.2"})
    assert list(map(str, selected)) == ["gauge==1.0", "pins==1.0"]
    with pytest.raises(PackageError, match=r"Python 3\.12\.2 or newer, and this machine has 3"):
        lock.select(markers={"python_full_version": "3.11.9"})
    assert Lock().to_json() == {"requirements": (), "packages": ()}  # as earlier releases hash it


NAMED = {"UV_INDEX_MY_CORP_USERNAME": "ann", "UV_INDEX_MY_CORP_PASSWORD": "s3cret"}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("config", "variables"),
    [
        ('[[index]]\nurl = "{url}"\ndefault = true', {"PIP_INDEX_URL": "{bare}/other"}),
        ('[[index]]\nname = "my-corp"\nurl = "{bare}"\ndefault = true', NAMED),
        ('[pip]\nindex-url = "{url}"', {"PIP_INDEX_URL": "{bare}/other"}),
        ('index-url = "{bare}"', {"UV_INDEX": "corp={url}"}),
        ("", {"UV_DEFAULT_INDEX": "my-corp={bare}", **NAMED}),
        ("", {"PIP_INDEX_URL": "{url}"}),
        ('index-url = "{bare}"', {"UV_CREDENTIALS_DIR": "{folder}"}),
    ],
)
async def test_wheels_come_from_the_index_of_uv_with_its_login(
    tmp_path, server, monkeypatch, config, variables
):
    url = server.settings.package_index
    urls = {"url": url, "bare": url.replace("ann:s3cret@", ""), "folder": tmp_path}
    stored = '[[credential]]\nservice = "{bare}"\nusername = "ann"\npassword = "s3cret"'
    (tmp_path / "credentials.toml").write_text(stored.format(**urls).replace("/simple", "/"))
    (tmp_path / "config/uv").mkdir(parents=True)
    (tmp_path / "config/uv/uv.toml").write_text(config.format(**urls))
    for name in [name for name in os.environ if name.startswith("UV_")]:
        monkeypatch.delenv(name)
    for name, value in {"XDG_CONFIG_HOME": str(tmp_path / "config"), **variables}.items():
        monkeypatch.setenv(name, value.format(**urls))
    file, cache = wheel(tmp_path, "gauge", "1.0"), Cache(server.folder, EnvironmentSettings())
    (locked,) = (await resolve(["gauge"], cache)).wheels.values()
    assert (await download(locked, cache)).read_bytes() == file.read_bytes()
    assert "s3cret" not in locked.url


async def test_a_login_goes_only_to_its_host_and_the_closest_index_wins(tmp_path, monkeypatch):
    monkeypatch.setenv(
        "UV_INDEX", "https://a:1@corp.test/a/simple b=https://b:%402@corp.test/b/simple"
    )
    cache = Cache(tmp_path, EnvironmentSettings())
    assert _credentials("https://corp.test/b/files/x.whl", cache) == ("b", "@2")
    assert _credentials("https://corp.test/files/x.whl", cache) == ("a", "1")
    assert _credentials("http://corp.test/b/x.whl", cache) is None
    assert _credentials("https://other.test/b/x.whl", cache) is None


async def test_an_interrupted_transfer_continues(tmp_path):
    data, file, device = random.Random(1).randbytes(90_000), tmp_path / "f", Device(tmp_path / "d")
    file.write_bytes(data)
    device.cache.receive(file_digest(file), len(data), 0, data[:60_000])
    for _ in range(2):
        assert device.cache.blob(await send_file(device, file)).read_bytes() == data
    assert device.sent == 30_000


async def test_cleaning_spares_what_is_recent_or_in_use(server):
    old, used, recent = (server.entry("packages", digit * 64) for digit in "123")
    for entry in (old, used, recent):
        entry.mkdir()
    with server.using(used):
        for entry in (old, used):
            os.utime(entry, (0, 0))
        assert server.clean() == 1
    assert sorted(old.parent.iterdir()) == [used, recent]
