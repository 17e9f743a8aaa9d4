"""Jobs of somebody who lost the right to run them stand still, and say so."""

import pytest

from vgd_kernel.model.rights import ROLES
from vgd_kernel.services.rights import LocalUser, RightsSettings
from vgd_kernel.services.rights.job_owners import JobOwners


@pytest.fixture
def standing(tmp_path):
    return JobOwners(tmp_path, RightsSettings())


def test_who_has_never_asked_may_run_jobs(standing):
    assert standing.refusal("ada") is None


def test_what_somebody_had_when_they_asked_last_counts_and_outlives_a_restart(standing, tmp_path):
    standing.note("ada", ROLES["viewer"])
    again = JobOwners(tmp_path, RightsSettings())
    assert "ada" in again.refusal("ada")
    again.note("ada", ROLES["runner"])
    assert again.refusal("ada") is None


def test_roles_of_the_settings_come_first(tmp_path):
    eve = LocalUser(username="eve", password="$2b$", roles=("viewer",))
    standing = JobOwners(tmp_path, RightsSettings(users=(eve,), roles={"ben": ("runner",)}))
    standing.note("ben", ())
    assert standing.refusal("ben") is None
    assert "jobs:run" in standing.refusal("eve")
