"""The packages that a flow lacks."""

from vgd_kernel.features.community.palette.missing_packages import needed_packages


def needed(*entries):
    return needed_packages(entries, lambda type: type == "inject")


def test_well_known_types_name_their_packages_once():
    types = ("tab", "inject", "subflow:a", "ui_tab", "ui_gauge", "moment")
    assert needed(*({"type": type} for type in types)) == (
        ["node-red-dashboard", "node-red-contrib-moment"],
        [],
    )


def test_the_list_of_an_export_counts_while_a_type_is_unexplained():
    listed = {"type": "global-config", "modules": {"@plant/shout": "1.0.0"}}
    assert needed(listed, {"type": "shout"}) == (["@plant/shout"], ["shout"])
    assert needed(listed, {"type": "inject"}) == ([], [])
