"""Records in the form that earlier versions stored."""

import json
from dataclasses import asdict

from vgd_kernel.features.deployments.device_values import parse_device_values
from vgd_kernel.features.deployments.replicas import Staging
from vgd_kernel.features.deployments.rollouts.outcomes import Outcome
from vgd_kernel.features.servers.roster import Status
from vgd_kernel.services.security.ledger import Ledger


def test_a_server_status_without_a_join_address():
    old = {
        "name": "a", "address": "a:1", "version": "0.2.0", "schema": 9, "applied": 4, "clock": 5.0,
        "scheduler": "tls://a:2", "door": "a:3", "problem": "",
    }  # fmt: skip
    assert asdict(Status.from_text(json.dumps(old))) == old | {"join_address": ""}


def test_an_indented_ledger_is_written_back_whole():
    token = {"digest": "ab", "name": "meter", "role": "worker", "expires_s": 9.0}
    issued = {
        "name": "meter-1", "role": "worker", "serial": "1f", "hosts": ["pi"], "issued_s": 1.0,
        "expires_s": 8.0, "revoked_s": 2.0, "key": "cd",
    }  # fmt: skip
    old = {
        "domain": "vgd",
        "issued": [issued, issued | {"serial": "20", "revoked_s": None}],
        "invitations": [token],
        "enrollments": [token | {"uses": 5, "keys": []}, token | {"uses": None, "keys": ["cd"]}],
    }
    ledger = Ledger.from_text(json.dumps(old, indent=1))
    assert [entry.state(3.0) for entry in ledger.issued] == ["revoked", "valid"]
    tokens = [token | {"uses": None, "keys": []}, *old.pop("enrollments")]
    assert json.loads(ledger.to_text()) == old | {"invitations": tokens}


def test_waves_without_the_list_of_failing_devices():
    course = {
        "plan": {"strategy": "waves"}, "base": 1, "phase": "judging", "devices": 3, "offline": 0,
        "waves": {"number": 1, "current": ["a"], "released": ["a"], "soaked_s": 2.0},
        "ends": [], "before": {}, "after": {},
    }  # fmt: skip
    old = {"flow": "f", "revision": 2, "created": 1.0, "strategy": "waves", "course": course}
    read = Outcome.model_validate_json(json.dumps(old)).course
    assert (read.staging, read.still_failing) == (Staging(1, frozenset("a")), [])
    assert read.text(2) == "Revision 2 is in wave 1, on 1 of 3 devices."


def test_a_stored_value_does_not_replace_the_name_of_its_device():
    values = parse_device_values('{"environment": {"a": {"VGD_DEVICE_NAME": "b"}}, "secrets": {}}')
    assert values.of("a") == {"VGD_DEVICE_NAME": "a"}
    assert not values.changed({"a": {"VGD_DEVICE_NAME": None}}, None).variables
