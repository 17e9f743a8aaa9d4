"""The main path with a real model: llama.cpp's server, SmolLM2-360M-Instruct, pinned questions."""

from __future__ import annotations

import pandas as pd
import pytest
from llama import CONTEXT_TOKENS, llama_server, llama_url
from model_flows import ModelFlow
from patience import PATIENCE_S

pytestmark = pytest.mark.integration

MODEL = {"provider": "llamacpp", "model": "smol", "temperature": 0, "max_tokens": 40}


def test_an_answer_streams_and_a_session_remembers():
    flow = ModelFlow(llama_url(), model={**MODEL, "max_tokens": 12})
    with flow.run() as run:
        asked = {"payload": "What is the capital of France?", "session": "s"}
        words = list(run.pieces(asked, input="node", timeout_s=PATIENCE_S))
        answer = flow.ask("And of Italy?", session="s")
    assert len(words) > 1
    assert "Paris" in "".join(words)
    assert "Rome" in answer["payload"]
    assert answer["usage"]["input_tokens"] > 20
    assert not answer["usage"]["is_estimate"]


@pytest.mark.long("features/ai/nodes")
def test_an_object_is_filled_in():
    rows = [{"name": "name"}, {"name": "age", "type": "integer"}]
    flow = ModelFlow(llama_url(), "structured output", model=MODEL, properties=rows)
    with flow.run():
        assert flow.ask("Maria is 34 years old.")["payload"] == {"name": "Maria", "age": 34}


@pytest.mark.long("features/ai/nodes")
def test_texts_are_classified():
    categories = [{"name": "animal"}, {"name": "vehicle"}]
    flow = ModelFlow(llama_url(), "classify", model=MODEL, categories=categories)
    with flow.run():
        answers = [flow.ask(text)["category"] for text in ("A dog barks.", "A truck drives.")]
    assert answers == ["animal", "vehicle"]


@pytest.mark.exhaustive
def test_a_table_is_labeled_although_one_row_exceeds_the_context():
    categories = [{"name": "animal"}, {"name": "vehicle"}]
    texts = ["A dog barks.", "word " * CONTEXT_TOKENS, "A truck drives."]
    flow = ModelFlow(
        llama_url(), "classify", model=MODEL, categories=categories, column="text", max_failed=0.5
    )
    with flow.run():
        table = flow.ask(pd.DataFrame({"text": texts}))["payload"]
    assert table["category"].fillna("").tolist() == ["animal", "", "vehicle"]
    assert "context window" in table["category_error"][1]


def get_temperature(city: str):
    """Get the temperature in a city."""
    return f"{len(city) * 3 + 1} degrees"


@pytest.mark.exhaustive
def test_a_prompt_over_the_context_and_an_image_are_named():
    with (flow := ModelFlow(llama_url(), model=MODEL)).run():
        assert flow.ask("word " * CONTEXT_TOKENS)["error"]["code"] == "context"
        assert "does not accept images" in flow.ask(b"\x89PNG\r\n\x1a\n")["error"]["message"]


@pytest.mark.long("features/ai/nodes")
def test_the_models_own_template_is_found_to_ignore_tools():
    with llama_server(template=None) as url:
        flow = ModelFlow(url, "agent", model=MODEL)
        flow.add_tool(flow.node(get_temperature))
        with flow.run() as run:
            flow.settled()
            assert "This model's template ignores tools" in run.logs()[0].text
