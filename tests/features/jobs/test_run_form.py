"""A job's parameters become fields, and entries become the parameters of one run."""

import pytest

from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.run_form import RunForm
from vgd_kernel.features.jobs.running.notebook_parameters import notebook_parameters
from vgd_kernel.model.errors import FlowError

CELL = """region = "North"
weeks: int = 4
share = 0.5
detailed = False
day = "2024-01-31"
since: date = date.today()
sites = ["a"]
header = "two\\nlines"
account = "hidden"
password = "tulip-7-time"
"""


@pytest.fixture
def form():
    cell = {"cell_type": "code", "metadata": {"tags": ["parameters"]}, "source": CELL}
    trigger = {"kind": "cron", "cron": "0 3 * * *", "parameter": "day"}
    job = Job(id="j", target="a.ipynb", created=0, trigger=trigger, parameters={"weeks": 8})
    declared = notebook_parameters({"cells": [cell], "metadata": {}})
    return RunForm(job, declared, lambda name, _: name == "account")


def test_fields_have_the_types_and_values_of_the_job_without_its_secrets(form):
    assert {field.name: (field.type, field.default) for field in form.fields} == {
        "region": ("text", "North"),
        "weeks": ("number", "8"),
        "share": ("number", "0.5"),
        "detailed": ("choice", "No"),
        "day": ("date", ""),
        "since": ("date", ""),
        "sites": ("text", '["a"]'),
        "header": ("text", ""),
        "account": ("text", ""),
    }


def test_only_changed_entries_become_parameters(form):
    entries = {field.name: field.default for field in form.fields}
    assert form.parse(entries) == ({}, {})
    entries |= {"region": "007", "weeks": "4", "detailed": "Yes", "sites": "[1]"}
    assert form.parse(entries) == (
        {"region": "007", "weeks": 4, "detailed": True, "sites": [1]},
        {},
    )


@pytest.mark.parametrize(
    ("name", "text", "error"),
    [
        ("region", "", "Fill in this field."),
        ("region", "${HOME}", "Enter a value without ${…} or $(…)."),
        ("region", "$(HOME)", "Enter a value without ${…} or $(…)."),
        ("weeks", "1.5", "Enter an integer."),
        ("sites", "a, b", "Enter a list as JSON."),
    ],
)
def test_a_wrong_entry_is_an_error_of_its_field(form, name, text, error):
    assert form.parse({name: text}) == ({}, {name: error})


def test_a_parameter_without_a_field_is_refused(form):
    with pytest.raises(FlowError, match="Reload this page"):
        form.parse({"password": "other"})
