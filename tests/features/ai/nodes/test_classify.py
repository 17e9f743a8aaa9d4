"""The classify node."""

from __future__ import annotations

import pytest
from model_flows import ModelFlow

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.model.errors import CallError, NodeConfigError

CATEGORIES = [{"name": "billing", "description": "invoices"}, {"name": "repair"}, "other"]


def test_a_message_leaves_unchanged_by_the_output_of_its_category(server):
    flow = ModelFlow(server.url, "classify", categories=CATEGORIES)
    server.script('{"category": "repair"}', '{"category": "spam"}', '{"category": "ham"}')
    with flow.run() as run:
        answer, lost = flow.ask("The pump leaks"), flow.ask("Buy now")
        assert run.counters()["node"].sent == (0, 1, 0)
    assert (answer["payload"], answer["category"]) == ("The pump leaks", "repair")
    assert "- billing: invoices\n- repair\n" in server.requests[0]["messages"][0]["content"]
    assert "'ham' is not one of" in lost["error"]["message"]


@pytest.mark.parametrize("names", [["a"], ["a", "a"], ["a", ""]])
def test_categories_that_cannot_be_told_apart_are_a_finding(names):
    with pytest.raises(NodeConfigError, match="with unique names"):
        ModelFlow("", "classify", categories=[{"name": name} for name in names])


@pytest.mark.exhaustive
def test_unwired_categories_end_a_call_and_are_noted(server, tmp_path, capsys):
    flow = Flow()
    model = flow.chat_model(provider="llamacpp", url=server.url, model="small")
    flow.inject().classify(["billing", "repair", "other"], model=model).debug()
    server.script('{"category": "repair"}')
    with pytest.raises(CallError, match='by the output "repair", which is not wired'):
        flow.call("The pump leaks")
    flow.save(tmp_path / "a.flow.json")
    assert main(["check", "--strict", str(tmp_path / "a.flow.json")]) == 0
    assert "unwired outputs: repair, other." in capsys.readouterr().out


@pytest.mark.exhaustive
@pytest.mark.parametrize(("template", "is_noted"), [("{{text}}", False), ("{{payload}}", True)])
def test_a_prompt_that_names_columns_needs_only_one_output(tmp_path, capsys, template, is_noted):
    flow = Flow()
    model = flow.chat_model("small", provider="llamacpp")
    flow.inject([{"text": "a"}]).prompt(template).classify(["a", "b"], model=model).debug()
    flow.save(tmp_path / "a.flow.json")
    assert main(["check", str(tmp_path / "a.flow.json")]) == 0
    assert ("unwired outputs" in capsys.readouterr().out) == is_noted
