"""The prompt node."""

from __future__ import annotations

import pytest

from vgd_kernel.model.errors import NodeConfigError


def test_values_are_written_for_a_model_not_for_a_page(play):
    config = {
        "template": "{{payload}} {{order}}{{#note}}!{{/note}}",
        "system": "Be {{global.tone}}.",
    }
    msg = {"payload": "a < b & {{order}}", "order": {"id": 7}}
    [[sent]] = play("prompt", config, msg, global_context={"tone": "kind"}).outputs
    assert sent["payload"] == 'a < b & {{order}} {"id": 7}'
    assert sent["system"] == "Be kind."


def test_passages_that_become_text_leave_their_mark(play):
    passages = [{"text": "one", "citation": "a.md"}, {"text": "two", "citation": "b.md"}]
    config = {"template": "{{#payload}}[{{citation}}] {{text}} {{/payload}}"}
    [[sent]] = play("prompt", config, {"payload": passages}).outputs
    assert (sent["payload"], sent["untrusted"]) == ("[a.md] one [b.md] two ", True)


def test_a_missing_value_is_named(play):
    outcome = play("prompt", {"template": "Greet {{user.nmae}}"}, {"user": {"name": "Ada"}})
    assert outcome.outputs == [[]]
    assert '"user.nmae", which is not in the message' in outcome.errors[0]


def test_an_open_section_is_a_finding(play):
    with pytest.raises(NodeConfigError, match="Unclosed section"):
        play("prompt", {"template": "{{#payload}}"})


def test_a_message_property_with_the_name_of_a_column_gives_a_single_prompt(play):
    msg = {"topic": "pets", "payload": [{"topic": "cats"}, {"topic": "dogs"}]}
    [[sent]] = play("prompt", {"template": "Write about {{topic}}"}, msg).outputs
    assert sent["payload"] == "Write about pets"
