"""A package is installed whole or not at all, and its scripts run only when asked for."""

import pytest

from vgd_kernel.features.community.palette.install_task import InstallTask
from vgd_kernel.features.community.palette.installer import Installer
from vgd_kernel.features.community.palette.npm import explain
from vgd_kernel.features.community.palette.requests import PackageError
from vgd_kernel.features.community.settings import PaletteSettings

pytestmark = pytest.mark.integration


@pytest.fixture
def installer(tmp_path, npm):
    return Installer(tmp_path, npm, PaletteSettings())


def leftovers(installer):
    return [path.name for path in installer.folder.iterdir() if path.name != ".lock"]


def test_a_package_is_installed_has_its_scripts_run_later_and_is_removed(installer, registry):
    steps = []
    package = installer.add("@plant/shout", progress=steps.append)
    below = installer.path("@plant/shout") / "node_modules"
    assert (package["version"], package["licence"]) == ("2.0.0", "MIT")
    assert steps[-1].startswith("downloading")
    assert (below / "peer").is_dir()
    assert [script.split(":")[0] for script in package["skippedScripts"]] == ["padding"]
    assert not (below / "padding" / "ran").exists()

    registry.requests.clear()
    assert installer.add("@plant/shout@2.0.0") == package
    assert installer.add("@plant/shout@2.0.0", scripts=True)["skippedScripts"] == []
    assert (below / "padding" / "ran").exists()
    assert registry.requests == []

    installer.remove("@plant/shout")
    assert installer.installed() == []
    assert not below.exists()
    with pytest.raises(PackageError, match="is not installed"):
        installer.remove("@plant/shout")


@pytest.mark.parametrize(
    ("package", "reason"),
    [
        ("absent", "not found in the registry"),
        ("node-red-failing", "(?s)npm failed.*no tool"),
    ],
)
def test_a_failure_says_why_and_leaves_nothing(installer, package, reason):
    with pytest.raises(PackageError) as refusal:
        installer.add(package, scripts=True)
    assert refusal.match(f"^{package} was not installed")
    assert refusal.match(reason)
    assert leftovers(installer) == []


def test_a_library_for_functions_is_installed_like_a_package_of_nodes(installer):
    assert installer.add("library")["hasNodes"] is False
    assert installer.path("library").is_dir()


def test_the_administrator_decides_on_packages_versions_and_scripts(tmp_path, npm):
    settings = PaletteSettings(palette_allow=("@plant/shout@1.*",), palette_scripts=False)
    installer = Installer(tmp_path, npm, settings)
    with pytest.raises(PackageError, match="node-red-slow is not on the allowlist"):
        installer.add("node-red-slow")
    with pytest.raises(PackageError, match="Install scripts are disabled here"):
        installer.add("@plant/shout", scripts=True)
    with pytest.raises(PackageError, match=r"version 2\.0\.0 is not on the allowlist"):
        installer.add("@plant/shout@latest")
    assert installer.add("@plant/shout")["version"] == "1.0.0"


def test_a_cancelled_installation_leaves_nothing_and_begins_no_further_package(installer, registry):
    installation = InstallTask(
        lambda package: installer, ["node-red-slow", "@plant/shout"], scripts=False
    )
    assert registry.stalled.wait(60)
    assert installation.status()["text"].startswith("node-red-slow: ")
    installation.cancel()
    assert installation.status()["state"] == "cancelled"
    assert leftovers(installer) == []


@pytest.mark.parametrize(
    ("log", "advice"),
    [
        ("code ECONNREFUSED", "the registry cannot be reached"),
        (
            "code ENOTFOUND\nnpm error request to https://a:b@files.example/x",
            "files.example cannot",
        ),
        ("code SELF_SIGNED_CERT_IN_CHAIN", "Set cafile"),
        ("gyp ERR! stack Error: not found: make", "C++ compiler"),
    ],
)
def test_npm_s_complaint_becomes_advice(log, advice):
    assert advice in explain(f"npm error {log}".splitlines())
