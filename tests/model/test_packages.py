import re
from pathlib import Path

from vgd_kernel.model.catalog.npm_packages import PACKAGES, package_of
from vgd_kernel.model.checks.validation import unknown_type
from vgd_kernel.model.registry import Registry, installed

BROWSER = Path(__file__).parents[2] / "labextension" / "src" / "model" / "packages.ts"


def test_the_browser_knows_the_same_packages():
    table = BROWSER.read_text("utf-8").partition("= {")[2].partition("};")[0]
    found = re.findall(r"'?([@\w/.-]+)'?: \[(.*?)\]", table, re.DOTALL)
    assert {name: tuple(re.findall(r"'([^']+)'", types)) for name, types in found} == PACKAGES


def test_no_type_is_in_two_packages_or_installed_here():
    types = [type for types in PACKAGES.values() for type in types]
    assert len(set(types)) == len(types)
    firm = {type for type, cls in installed().classes.items() if not cls.spec.gives_way}
    assert not set(types) & firm


def test_the_finding_of_an_unknown_type_names_its_package_when_that_is_known():
    known = unknown_type({"id": "a", "type": "s7 in"}, Registry())
    assert "node-red-contrib-s7" in known.action
    assert package_of("alien") == ""
    assert "(" not in unknown_type({"id": "a", "type": "alien"}, Registry()).action
