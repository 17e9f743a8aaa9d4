"""A job holds references for its secrets, and who starts a run cannot name other secrets."""

import json

import pytest

from vgd_kernel.features.jobs.model import FieldError
from vgd_kernel.features.jobs.validation import JobValidator, read_job
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore

ROWS = [
    {"name": "KEY", "type": "cred"},
    {"name": "API_TOKEN", "type": "str", "value": "s3cr-token"},
    {"name": "DB", "type": "str", "value": "mysql://ada:s3cr-default@db"},
    {"name": "SITE", "type": "str", "value": ""},
]
VALUES = {"KEY": "s3cr-1", "API_TOKEN": "s3cr-2", "DB": "mysql://a:s3cr-3@db", "SITE": "north"}


@pytest.fixture
def secrets(tmp_path):
    return SecretStore(tmp_path / "secrets", installed())


@pytest.fixture
def checks(root, secrets):
    flow = [{"id": "t", "type": "tab", "env": ROWS}, {"id": "n", "type": "inject", "z": "t"}]
    (root / "a.flow.json").write_text(json.dumps(flow))
    return JobValidator(root, secrets)


def job(**fields):
    return read_job({"id": "1", "created": 0, "target": "a.flow.json", **fields})


def test_secret_parameters_and_a_webhooks_password_are_stored(checks, secrets):
    hook = "https://ada:s3cr-4@plant.example/hook"
    stored = checks.check(job(parameters=VALUES, notify=[{"to": hook}]), 0)
    assert "s3cr" not in stored.model_dump_json() + json.dumps(checks.form("a.flow.json"))
    assert stored.parameters["SITE"] == "north"
    assert {name: secrets.resolve(text) for name, text in stored.parameters.items()} == VALUES
    assert secrets.resolve(stored.notify[0].to) == hook
    assert checks.check(stored, 0) == stored


def test_a_parameter_cannot_refer_to_another_secret(checks):
    reference = checks.values(job(), VALUES)["KEY"]
    for text in (reference, "${secret:url-0a1b}"):
        with pytest.raises(FieldError, match="refers to a stored secret"):
            checks.values(job(), {"SITE": text})
