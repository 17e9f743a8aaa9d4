"""What Tab offers, given what stands before the cursor."""

from __future__ import annotations

from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.notebook.completion import Completer, find_open_call


@pytest.fixture
def completer() -> Completer:
    flow = Flow("plant")
    flow.add("inject", name="go now") >> flow.add("switch", name="hot?") >> flow.add("debug")
    return Completer({"flow": flow, "_1": flow, "number": 3})


@pytest.mark.parametrize(
    ("source", "begun", "found"),
    [
        ('flow.add("inj', "inj", ["inject"]),
        ("x = 1\nflow.add('http r", "http r", ["http request", "http response"]),
        ('flow.add("switch", prop', "prop", ["property=", "propertyType="]),
        ('flow.add(\n  "switch",\n  property="a, (b",  # (\n  checka', "checka", ["checkall="]),
        ('flow.add("join", mode="', "", ["auto", "custom", "reduce"]),
        ('flow["hot?"].set(prop', "prop", ["property=", "propertyType="]),
        ('flow["', "", ["go now", "hot?", "debug"]),
        ('flow.call(3, input="g', "g", ["go now"]),
        ("%vgd dep", "dep", ["deploy"]),
        ("%vgd jo", "jo", ["job"]),
        ("%vgd job ru", "ru", ["run", "runs"]),
        ("%vgd job add ", "", ["flow", "made.flow.json"]),
        ("%vgd deploy ", "", ["flow", "made.flow.json"]),
    ],
)
def test_tab_offers_what_fits_there(
    completer: Completer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch,
    source: str, begun: str, found: list[str],
) -> None:  # fmt: skip
    monkeypatch.chdir(tmp_path)
    (tmp_path / "made.flow.json").write_text("[]", "utf-8")
    assert completer.complete(source) == (begun, found)


def test_a_field_that_is_given_is_not_offered_again(completer: Completer) -> None:
    _, found = completer.complete('flow.add("switch", property="a", ')
    assert "checkall=" in found
    assert "property=" not in found


@pytest.mark.parametrize(
    "source",
    [
        "",
        "flow",
        "(1, 2",
        "# flow.add('",
        'flow.add("nothing", a',
        "number.set(",
        "{'a': fl",
        "f(]",
    ],
)
def test_elsewhere_the_offer_is_left_to_python(completer: Completer, source: str) -> None:
    assert completer.complete(source)[1] == []


def test_the_innermost_call_is_the_one_that_counts() -> None:
    call = find_open_call('outer(1, node.send("a", "b\\"c"), inner.add("x", y=[1, 2], z=')
    assert call is not None
    assert (call.owner, call.method, call.first, call.keyword) == ("inner", "add", "x", "z")
