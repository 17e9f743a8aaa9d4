"""The validators of a class in the structured output node."""

import json
import os
import runpy
import sys
from collections import deque
from dataclasses import dataclass
from decimal import Decimal
from ipaddress import IPv4Address
from pathlib import Path
from typing import Annotated, TypedDict
from urllib.parse import urlsplit

import pytest
from model_server import text_of
from pydantic import AfterValidator, BaseModel, Field, HttpUrl, PrivateAttr

import vgd_kernel as vgd
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.class_validators import validator_names

CLASSES = """
from datetime import date
from typing import Annotated

from pydantic import AfterValidator, BaseModel, Field, field_serializer
from pydantic import PositiveFloat, field_validator, model_validator

COUNTRIES = {"germany": "DE"}


def tidy(text):
    return text.strip().title()


Name = Annotated[str, AfterValidator(tidy)]


class Address(BaseModel):
    city: Name
    country: Annotated[str, AfterValidator(lambda name: COUNTRIES[name])]


class Invoice(BaseModel):
    currency: str
    net: PositiveFloat
    total: float = Field(validation_alias="gross")
    address: "Address | None" = None
    due: date = Field(default_factory=lambda: date(2030, 1, 31))

    @field_validator("currency")
    @classmethod
    def upper(cls, value):
        return value.upper()

    @model_validator(mode="after")
    def adds_up(self):
        if self.total < self.net:
            raise ValueError("the total is below the net amount")
        return self

    @field_serializer("due")
    def for_people(self, value):
        return value.strftime("%d.%m.%Y")
"""
GOOD = {"currency": "eur", "net": 100, "gross": 119, "due": None}
BAD = json.dumps(GOOD | {"gross": 11.9})


@pytest.fixture
def define(server, tmp_path, monkeypatch):
    """Return a function that defines the classes as a cell or a script does."""
    server.otherwise = json.dumps(GOOD)
    files = (tmp_path / f"cell_{number}.py" for number in range(9))

    def define(code=CLASSES):
        (file := next(files)).write_text(code)
        main = type(sys)("__main__")
        vars(main).update(runpy.run_path(str(file), run_name="__main__"))
        monkeypatch.setitem(sys.modules, "__main__", main)
        return main.Invoice

    return define


def step_for(server, kind, rows=({"text": "An invoice"},), **options):
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url, at_once=1)
    return flow.inject(list(rows)).structured_output(kind, column="text", model=model, **options)


@pytest.mark.parametrize(
    "place", ["thread", pytest.param("sandbox", marks=pytest.mark.integration)]
)
def test_a_rejected_answer_goes_back_and_the_row_gets_validated_values(server, define, place):
    address = {"city": " bad homburg", "country": "germany"}
    server.script(BAD, json.dumps(GOOD | {"address": address}))
    step = step_for(server, define(), validate=True)
    if place == "sandbox":
        step.flow.add("sandbox", network=urlsplit(server.url).netloc)
    assert not step.flow.check()
    assert step.output() == [
        {
            "text": "An invoice",
            "currency": "EUR",
            "net": 100,
            "gross": 119,
            "address": {"city": "Bad Homburg", "country": "DE"},
            "due": "2030-01-31",
            "error": None,
        }
    ]
    assert "the total is below the net amount" in text_of(server.requests[1]["messages"][-1])


def test_an_answer_that_is_rejected_twice_fails_its_row(server, define):
    server.otherwise = BAD
    [row] = step_for(server, define(), validate=True, max_failed=1).output()
    assert row["currency"] is None
    assert "the total is below the net amount" in row["error"]


@pytest.mark.exhaustive
def test_a_single_message_is_validated_too(server, define):
    flow = vgd.Flow()
    model = flow.chat_model("test", url=server.url)
    flow.inject().structured_output(define(), model=model, validate=True).debug()
    assert flow.call("An invoice")["payload"]["currency"] == "EUR"


@pytest.mark.exhaustive
def test_cached_answers_go_through_todays_validators(server, define):
    def currency(code, *, validate=True):
        return step_for(server, define(code), validate=validate).output()[0]["currency"]

    assert currency(CLASSES) == "EUR"
    assert currency(CLASSES.replace("value.upper()", "value + '!'")) == "eur!"
    assert len(server.requests) == 1
    server.script(json.dumps(GOOD | {"currency": "usd", "gross": 200}))
    assert currency(CLASSES.replace("< self.net", "< 150")) == "USD"
    assert currency(CLASSES, validate=False) == "eur"


@pytest.mark.exhaustive
def test_an_unexpected_error_in_a_validator_stops_the_step(server, define):
    server.script(json.dumps(GOOD | {"address": {"city": "Oslo", "country": "norway"}}))
    with pytest.raises(FlowError, match="A validator failed with KeyError: 'norway'"):
        step_for(server, define(), validate=True, max_failed=1).output()


def test_code_that_does_not_load_fails_before_the_first_request(server, define):
    step = step_for(server, define(), validate="import absent_module\nanswer_class = int")
    with pytest.raises(FlowError, match="absent_module"):
        step.output()
    assert not server.requests


@pytest.mark.integration
@pytest.mark.parametrize("scope", ["flow", "node"])
def test_a_sandbox_confines_the_validators(server, define, tmp_path, scope):
    file = tmp_path / "written.txt"
    kind = define(CLASSES.replace("value.upper()", f"str(open({str(file)!r}, 'w'))"))
    step = step_for(server, kind, validate=True)
    if scope == "flow":
        step.flow.add("sandbox", network=urlsplit(server.url).netloc)
    else:
        step.configure(sandbox=step.flow.add("sandbox", scope="nodes"))
    with pytest.raises(FlowError, match=r"written\.txt"):
        step.output()
    assert len(server.requests) == 1
    assert not file.exists()


@pytest.mark.integration
@pytest.mark.asyncio
async def test_a_job_runs_the_validators(server, define, tmp_path):
    step = step_for(server, define(), validate=True)
    step.write_table("out.csv")
    step.flow.save(target := tmp_path / "a.flow.json")
    runner = Runner(FLOW_COMMAND, dict(os.environ))
    await runner.run(target, {}, run="r", folder=tmp_path / "run", progress=lambda _: None)
    assert ",EUR," in (tmp_path / "out.csv").read_text("utf-8")


def test_validators_run_unless_they_are_turned_off(server, define):
    kind = define()
    assert step_for(server, kind).output()[0]["currency"] == "EUR"
    assert step_for(server, kind, validate=False).entry["code"] == ""


def test_validators_that_cannot_be_stored_are_refused(server, define):
    kind = define(CLASSES.replace('{"germany": "DE"}', "__import__('threading').Lock()"))
    with pytest.raises(FlowError, match=r"(?s)validators of Invoice.*COUNTRIES.*validate=False"):
        step_for(server, kind)


@pytest.mark.exhaustive
def test_another_class_does_not_keep_the_earlier_validators(server, define):
    class Note(BaseModel):
        summary: str

    step = step_for(server, define(), validate=True)
    step.configure(Note, json_schema=None)
    assert not step.config.code


def test_only_the_users_functions_count_as_validators():
    class Plain(BaseModel):
        price: Decimal = Field(gt=0)
        link: HttpUrl
        file: Path
        host: IPv4Address
        queue: deque[int]
        _note: str = PrivateAttr("")

    class Row(TypedDict):
        metadata: Annotated[str, AfterValidator(str.upper)]

    @dataclass
    class Part:
        row: int

        def __post_init__(self):
            self.row += 1

    assert validator_names(Plain) == []
    assert validator_names(Row) == ["str.upper"]
    assert validator_names(Part) == ["Part.__post_init__"]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"validate": True}, "True together with a class"),
        ({"validate": "class Note: ..."}, "answer_class = MyClass"),
        ({"sandbox": True}, "no effect without validators"),
    ],
)
def test_options_without_an_effect_are_refused(options, text):
    with pytest.raises(FlowError, match=text):
        vgd.Flow().structured_output(["summary"], model="test", **options)
