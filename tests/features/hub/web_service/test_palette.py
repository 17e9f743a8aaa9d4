"""The packages that a hub's administrator allows are those that its spaces install and run."""

import pytest

from vgd_kernel.features.hub.web_service.running_spaces import palette_variables
from vgd_kernel.settings import Settings


def variables(palette, own=(), *, runs=True):
    settings = Settings(palette=palette, hub={"hub_runs_allowed_packages": runs})
    return palette_variables(settings, {"VGD_SANDBOX_NODES": "job", **dict(own)})


def test_packages_that_are_allowed_by_name_run_in_the_sandboxed_flows_of_spaces():
    assert variables({"palette_allow": ["node-red-node-*", "@plant/shout@1.*"]}) == {
        "VGD_PALETTE_ALLOW": "node-red-node-*,@plant/shout@1.*",
        "VGD_SANDBOX_NODES": "job, npm:node-red-node-*, npm:@plant/shout",
    }
    own = variables({"palette_allow": ["a"]}, {"VGD_PALETTE_ALLOW": "b"})
    assert own == {"VGD_PALETTE_ALLOW": "b", "VGD_SANDBOX_NODES": "job, npm:b"}


@pytest.mark.parametrize(
    ("palette", "runs"),
    [({}, True), ({"palette_allow": "*"}, True), ({"palette_allow": "a"}, False)],
)
def test_neither_the_default_nor_an_upgrade_lets_a_package_run(palette, runs):
    assert "VGD_SANDBOX_NODES" not in variables(palette, runs=runs)
