"""A policy allows community nodes by their type, or by their package."""

import pytest

from vgd_kernel.toolkit.security.confinement import Policy
from vgd_kernel.toolkit.security.confinement_rules import refused_nodes


@pytest.mark.integration
@pytest.mark.parametrize(
    ("rule", "refused"),
    [("npm:scripted", 0), ("npm:script*", 0), ("scripted", 1), ("npm:other", 2)],
)
def test_a_rule_for_a_package_covers_all_of_its_types(palette, rule, refused):
    entries = [{"id": name, "type": name} for name in ("scripted", "scripted-config")]
    policy = Policy(confined=True, nodes=(rule,))
    assert len([*refused_nodes(entries, palette.registry, policy)]) == refused
