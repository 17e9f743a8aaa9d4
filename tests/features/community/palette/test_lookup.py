"""What people see of a package before it is installed."""

import pytest

from vgd_kernel.features.community.palette.lookup import NO_SEARCH, Lookup
from vgd_kernel.features.community.palette.requests import PackageError


@pytest.mark.integration
def test_a_search_has_weekly_use_and_leaves_out_what_is_not_allowed(npm):
    answer = Lookup(npm, ["node-red-f*"]).search("red-")
    assert [(each["name"], each["weekly"]) for each in answer["packages"]] == [
        ("node-red-failing", 1234)
    ]
    assert answer["note"] == ""


@pytest.mark.integration
def test_details_say_version_licence_use_and_needs_or_the_problem(npm):
    shout, library = Lookup(npm, ["*"]).details(["@plant/shout@>=1", "library"])["packages"]
    assert (shout["version"], shout["licence"], shout["weekly"]) == ("2.0.0", "MIT", 1234)
    assert shout["needs"] == ["Node.js >=18", "peer", "1 other package"]
    assert shout["problem"] == ""
    assert (library["problem"], library["description"][:13]) == ("", "A library for")


@pytest.mark.integration
def test_without_a_search_well_known_packages_and_exact_names_are_found(npm, registry, monkeypatch):
    monkeypatch.setattr(registry, "has_search", False)
    lookup = Lookup(npm, ["*"])
    by_type, by_name = lookup.search("cronplus"), lookup.search("@plant/shout")
    assert [each["name"] for each in by_type["packages"]] == ["node-red-contrib-cron-plus"]
    assert [(each["version"], each["weekly"]) for each in by_name["packages"]] == [("2.0.0", None)]
    assert by_name["note"] == NO_SEARCH


def test_too_much_is_refused_before_npm_is_asked():
    lookup = Lookup(pytest.fail, ["*"])
    with pytest.raises(PackageError, match="1 to 200 characters"):
        lookup.search("x" * 201)
    with pytest.raises(PackageError, match="31 packages were specified"):
        lookup.details(["x"] * 31)
