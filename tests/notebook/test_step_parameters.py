"""``flow.after``, ``retries`` and ``retry_delay_s``: what they store, and the code for them."""

import inspect
from datetime import timedelta

import pytest

import vgd_kernel as vgd
from vgd_kernel import Flow, col
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.completion import Completer
from vgd_kernel.notebook.node_methods import method_names, signature_in


def two_tables():
    flow = Flow("f")
    return flow, flow.read_table("a.csv", name="a"), flow.read_table("b.csv", name="b")


def script_of(flow):
    """Return the statements of the generated script, which must rebuild the same flow."""
    script = flow.to_python("flow")
    names = {"__name__": "script"}
    exec(script, names)
    assert names["flow"].entries() == flow.entries()
    return script.partition('Flow("f")\n')[2].partition("\nif __name__")[0].strip().splitlines()


def test_after_wires_every_output_and_makes_the_node_wait():
    flow, a, _ = two_tables()
    _, other = flow.switch(vgd.msg.payload > 1, otherwise=True)

    step = flow.after(a, other).sql("SELECT 1")

    assert step.entry["vgd"] == {"wait": True}
    assert (a.entry["wires"], other.entry["wires"]) == ([[step.id]], [[], [step.id]])
    assert "vgd" not in step.debug().entry
    assert "vgd" not in flow.gather(a, other).debug().entry


def test_every_type_with_an_input_has_the_parameters():
    for name, type in method_names(installed(), Flow, chained=False).items():
        signature = signature_in(installed(), type, name)
        declared = inspect.signature(getattr(Flow, name)).parameters
        assert len(signature.step_names) == (3 if signature.cls.spec.inputs else 0), name
        assert declared.keys() >= {*signature.step_names.values()}, name


@pytest.mark.parametrize("delay", [120, 120.0, "2m", timedelta(minutes=2)])
def test_the_delay_takes_a_duration(delay):
    step = Flow().sql("SELECT 1", retries=2, retry_delay_s=delay)
    assert repr(step.entry["vgd"]) == "{'retries': 2, 'retryDelay': 120}"


def test_settings_without_effect_are_not_stored():
    assert "vgd" not in Flow().debug(retries=0, retry_delay_s=5, wait_for_inputs=False).entry


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ({"retries": -1}, "Invalid retries in debug.*integer"),
        ({"retries": True}, "Invalid retries"),
        ({"retries": 1.5}, "Invalid retries"),
        ({"retries": 1, "retry_delay_s": "soon"}, "Invalid retry_delay_s.*duration"),
        ({"retry_delay_s": 5}, "retry_delay_s has no effect without retries"),
        ({"wait_for_inputs": False}, "contradicts wait_for_inputs=False"),
    ],
)
def test_invalid_arguments_add_nothing(arguments, error):
    flow, a, _ = two_tables()
    before = flow.entries()
    with pytest.raises(FlowError, match=error):
        flow.after(a).debug(**arguments)
    assert flow.entries() == before


def test_configure_changes_one_setting_and_keeps_the_other_options():
    placement = {"placement": {"labels": {"site": "a"}}}
    step = Flow().sql("SELECT 1", retries=2, raw={"vgd": placement})

    step.configure(retry_delay_s=5, wait_for_inputs=True).configure("SELECT 2")
    assert step.entry["vgd"] == {**placement, "wait": True, "retries": 2, "retryDelay": 5}
    assert step.configure(retries=None).entry["vgd"] == {**placement, "wait": True}
    assert step.configure(wait_for_inputs=False).entry["vgd"] == {**placement, "wait": False}
    assert step.configure(wait_for_inputs=None).entry["vgd"] == placement
    assert "vgd" not in Flow().debug(retries=1).configure(retries=None).entry


def test_set_warns_that_it_ignores_the_parameters():
    with pytest.warns(UserWarning, match=r"retries is ignored.*configure\(\)"):
        Flow().sql("SELECT 1").set(retries=2)


def test_keywords_that_name_a_column_or_property_keep_their_meaning():
    _, a, _ = two_tables()

    column = a.add_column(retries=0, step_retries=2).entry
    assert (column["column"], column["vgd"]) == ("retries", {"retries": 2})
    change = a.change(retries=3).entry
    assert (change["rules"][0]["p"], "vgd" in change) == ("retries", False)
    assert "vgd" not in a.group_rows("day", retries=col("retries").sum()).entry
    assert a.group_rows("day", retries=2).entry["vgd"] == {"retries": 2}


def test_pipe_retries_the_step_and_keeps_a_stored_argument_of_that_name():
    flow, a, _ = two_tables()

    step = a.pipe(lambda table: table, retries=2)
    assert (step.entry["vgd"], step.entry["arguments"]) == ({"retries": 2}, "")
    step.set(arguments='{"retries": 5}')
    assert "retries=2" in "".join(script_of(flow))


@pytest.fixture
def own_type(monkeypatch):
    monkeypatch.setattr(installed(), "_classes", dict(installed().added))

    @vgd.node
    def after(payload, retries: int = 1):
        return payload


@pytest.mark.exhaustive
def test_a_users_type_and_field_win_over_the_new_names(own_type):
    flow, a, _ = two_tables()

    assert flow.after(retries=3).entry["retries"] == 3
    step = a.after(step_retries=2, wait_for_inputs=True)
    assert (step.entry["retries"], step.entry["vgd"]) == (1, {"wait": True, "retries": 2})
    assert script_of(flow)[-1] == "a.after(wait_for_inputs=True, step_retries=2)"


def test_the_script_has_after_and_retries():
    flow, a, b = two_tables()
    flow.after(a, b).sql("SELECT 1", retries=2, retry_delay_s=5).debug()
    flow.after(a).join_tables(b)
    flow.debug(wait_for_inputs=True)

    assert script_of(flow)[2:] == [
        'flow.after(a, b).sql("SELECT 1", retries=2, retry_delay_s=5).debug()',
        "flow.after(a).join_tables(b)",
        "flow.debug(wait_for_inputs=True)",
    ]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "options",
    [{"wait": False}, {"retries": "2"}, {"retryDelay": 5}, {"retries": 1, "other": 1}, {}],
)
def test_the_script_keeps_options_that_no_parameter_gives(options):
    flow, a, _ = two_tables()
    a.debug(raw={"vgd": options})
    assert 'raw={"vgd": ' in script_of(flow)[-1]


def test_completion_follows_after():
    flow, a, b = two_tables()
    completer = Completer({"flow": flow, "a": a, "b": b})
    assert completer.complete("flow.after(a, b).sql(retr")[1] == ["retries=", "retry_delay_s="]
