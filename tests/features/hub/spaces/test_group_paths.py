"""The spaces of groups that are named by their paths, as Keycloak sends them."""

import pytest

from vgd_kernel.features.hub.sharing import Share
from vgd_kernel.features.hub.spaces.permissions import permissions_in
from vgd_kernel.model.rights import ROLES


@pytest.mark.parametrize(
    ("group", "spaces"), [("/lab", ["@lab"]), ("/lab/night", ["@lab:night"]), ("/lab:night", [])]
)
def test_a_member_gets_only_the_space_and_the_shares_of_that_path(group, spaces):
    names = ["lab", "@lab", "@night", "@lab:night"]
    assert [n for n in names if permissions_in(n, "ada", [group], ROLES["editor"])] == spaces
    assert [n for n in names if Share.model_construct(to=n).is_for("ada", [group])] == spaces
