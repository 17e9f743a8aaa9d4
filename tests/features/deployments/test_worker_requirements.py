"""Modules that flows need and workers have."""

from vgd_kernel.features.deployments.worker_requirements import installed_modules, needed_modules


def test_a_flow_needs_the_packages_of_its_nodes_and_what_these_import():
    flow = [{"id": "t", "type": "tab"}, {"id": "a", "type": "change"}, {"id": "x", "type": "alien"}]
    assert needed_modules(flow) == {"vgd_kernel"}
    assert needed_modules([*flow, {"id": "b", "type": "dataframe"}]) == {"vgd_kernel", "pandas"}


def test_what_can_be_imported_is_told_and_nothing_else():
    found = set(installed_modules())
    assert {"vgd_kernel", "pandas", "json", "pytest"} <= found
    assert "no_such_module" not in found
