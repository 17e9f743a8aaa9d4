"""What follows for the jobs and deployments of a space from what people may do now."""

import pytest

from vgd_kernel.features.hub.web_service.lost_roles import WorkOwners, decide_stops
from vgd_kernel.features.hub.web_service.owners import HubUser
from vgd_kernel.model.rights import ROLES

PLANT = frozenset({"plant"})
USERS = {
    "ada": HubUser(ROLES["operator"], PLANT),
    "ben": HubUser(ROLES["viewer"], PLANT),
    "kim": HubUser(ROLES["operator"]),
    "mia": HubUser(ROLES["admin"]),
    "sam": HubUser(),
}


def test_jobs_run_for_members_with_the_right_and_for_administrators():
    work = WorkOwners("spaces", frozenset({*USERS, "spaces", "unknown"}), {})
    may = {"ada": True, "mia": True, "ben": False, "kim": False, "sam": False}
    assert decide_stops("@plant", work, USERS).may_run_jobs == may


@pytest.mark.parametrize(
    ("deployers", "stopped_for"),
    [
        (("ada",), None),
        (("ben",), "ben"),
        (("kim",), "kim"),  # has left the group
        (("ada", "kim"), None),  # a guest
        (("sam", "ada"), None),
        (("ada", "sam"), "sam"),
        (("ben", "healing"), "ben"),
        (("spaces",), None),
    ],
)
def test_a_deployment_runs_in_the_name_of_the_last_person_who_deployed_it(deployers, stopped_for):
    work = WorkOwners("spaces", frozenset(), {"pump": deployers})
    assert decide_stops("@plant", work, USERS).to_stop.get("pump") == stopped_for


def test_what_the_notebooks_of_a_persons_space_have_made_is_that_persons():
    ruling = decide_stops(
        "ben", WorkOwners("spaces", frozenset({"spaces"}), {"pump": ("spaces",)}), USERS
    )
    assert (ruling.may_run_jobs, ruling.to_stop) == ({"spaces": False}, {"pump": "ben"})
