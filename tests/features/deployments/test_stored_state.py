"""The kept state of deployments."""

from contextlib import closing

import pytest

from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.replicas import CopyTable, PlacedCopy
from vgd_kernel.features.deployments.store.state import StateChanges, StateTable
from vgd_kernel.services.store import Store
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.toolkit.distribution.placement import Placement

KEY, OTHER = ("memory", "tab", "x"), (":state", "n", "\ud800")


@pytest.fixture
def store(tmp_path):
    made = Store(tmp_path)
    made[DeploymentTable].put(
        "f", flow=[], placement=Placement(), environment={}, owner="", now=1.0
    )
    made[CopyTable].place(PlacedCopy("f", "f", 1, ""))
    yield made
    made.close()


def test_changes_are_there_for_the_next_run(store):
    assert store[StateTable].begin("f", 1) == {}
    assert store[StateTable].apply("f", StateChanges(1, 1, {KEY: b"1", OTHER: b"2"}))
    assert store[StateTable].apply("f", StateChanges(1, 2, {KEY: b"3", OTHER: None}))
    assert store[StateTable].version("f", 1) == 2
    assert store[StateTable].begin("f", 2) == {KEY: b"3"}
    assert store[StateTable].version("f", 1) == -1
    assert store[StateTable].version("f", 2) == 0


def test_a_run_that_is_not_the_newest_changes_nothing(store):
    store[StateTable].begin("f", 2)
    assert not store[StateTable].apply("f", StateChanges(1, 9, {KEY: b"1"}))
    assert not store[StateTable].apply("unknown", StateChanges(3, 1, {KEY: b"1"}))
    assert store[StateTable].begin("unknown", 1) == {}
    assert store[StateTable].begin("f", 3) == {}


def test_everything_takes_the_place_of_what_was_there(store):
    store[StateTable].begin("f", 1)
    store[StateTable].apply("f", StateChanges(1, 1, {KEY: b"1"}))
    store[StateTable].apply("f", StateChanges(1, 5, {OTHER: b"2"}, whole=True))
    assert store[StateTable].begin("f", 1) == {OTHER: b"2"}


def test_a_removed_deployment_takes_its_state_along(store):
    store[StateTable].begin("f", 1)
    store[StateTable].apply("f", StateChanges(1, 1, {KEY: b"1"}))
    store[DeploymentTable].remove("f")
    store[DeploymentTable].put(
        "f", flow=[], placement=Placement(), environment={}, owner="", now=2.0
    )
    store[CopyTable].place(PlacedCopy("f", "f", 2, ""))
    assert store[StateTable].begin("f", 2) == {}


def test_a_revision_from_before_device_values_opens_without_any(tmp_path):
    version = next(n for n, script in enumerate(MIGRATIONS) if "ADD COLUMN devices" in script)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("vgd_kernel.services.store.store.MIGRATIONS", MIGRATIONS[:version])
        with closing(Store(tmp_path)) as old, old[DeploymentTable]._database.transaction() as db:
            db.execute(
                "INSERT INTO deployment (name, revision, desired, owner, created, updated, epoch) "
                "VALUES ('f', 1, 'running', '', 0, 0, 0)"
            )
            db.execute(
                "INSERT INTO revision (deployment, number, flow, labels, environment, owner, "
                """created) VALUES ('f', 1, '[]', '{"site": "a"}', '{}', '', 0)"""
            )
    with closing(Store(tmp_path)) as store:
        revision = store[DeploymentTable].revision("f", 1)
    assert revision.placement == Placement(labels={"site": "a"})
    assert not revision.devices.variables
