"""Which packages change with an upgrade."""

import pytest

from vgd_kernel.features.upgrades.upgrader import Metadata, find_needs
from vgd_kernel.model.errors import FlowError
from vgd_kernel.small_install.wheel import small_requirements

OLD = Metadata(
    "1",
    ["core", "jupyterlab", "db; extra == 'sql'", "db; extra == 'ai'", "llm; extra == 'ai'"],
    ["sql", "ai"],
)
DEVICE = {
    "visualgriddev": OLD,
    "core": Metadata("1", ["inner==1", "turbo; extra == 'fast'"]),
    "inner": Metadata("1"),
    "db": Metadata("1"),
    "sensor": Metadata("3", ["core<3", "visualgriddev<5"]),
}


@pytest.mark.parametrize(
    ("requires", "unmet"),
    [
        (OLD.requires, []),
        (["Core>=2", "Brand_New"], ["brand-new", "core>=2"]),
        (["core[fast]"], ["core[fast]"]),
        (["jupyterlab>=9", "other; sys_platform == 'none'"], []),
        (["db>=2; extra == 'sql'", "llm; extra == 'ai'"], ["db>=2"]),
        (["visualgriddev[arrow]; extra == 'sql'", "arrow; extra == 'arrow'"], ["arrow"]),
    ],
)
def test_a_device_keeps_its_extras_and_what_it_left_out(requires, unmet):
    assert find_needs(Metadata("2", requires), DEVICE, DEVICE)["requirements"] == unmet


@pytest.mark.parametrize("metadata", [small_requirements, list], ids=["installed", "upgraded"])
@pytest.mark.parametrize(
    ("added", "unmet"),
    [
        ([], ["moved>=2"]),
        (["frames"], ["frames>=2", "moved>=2"]),
        (["frames", "lab", "moved"], ["frames>=2", "lab>=2", "moved>=2", "widgets>=2"]),
    ],
)
def test_a_small_install_stays_as_small_as_the_new_version_allows(metadata, added, unmet):
    def omitting(version, *names):
        return [line for n in names for line in (f"{n}>={version}", f"{n}; extra == 'full'")]

    old = Metadata("1", metadata(omitting(1, "frames", "lab", "moved")), ["full"])
    new = Metadata("2", [*omitting(2, "frames", "lab", "widgets"), "moved>=2"])
    device = {"visualgriddev": old} | dict.fromkeys(added, Metadata("1"))
    assert find_needs(new, device, device)["requirements"] == unmet


def test_only_the_packages_that_stay_limit_the_versions():
    needs = find_needs(Metadata("2", ["core>=2"]), DEVICE, DEVICE)
    assert needs["constraints"] == ["core<3", "core>=2"]
    assert needs["pins"] == ["db==1", "inner==1", "sensor==3"]


def test_what_an_earlier_upgrade_added_is_needed_again():
    running = DEVICE | {"visualgriddev": Metadata("2", ["added"]), "added": Metadata("1")}
    assert find_needs(Metadata("3", ["added"]), running, DEVICE)["requirements"] == ["added"]


def test_a_package_that_excludes_the_version_is_named():
    with pytest.raises(FlowError, match="sensor 3 requires visualgriddev<5"):
        find_needs(Metadata("5"), DEVICE, DEVICE)
