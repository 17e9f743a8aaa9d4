"""A changed passage prefix embeds the whole collection again."""

import pytest

from vgd_kernel.model.errors import CallError

CLASS = {
    "kind": "class",
    "model": "langchain_core.embeddings:DeterministicFakeEmbedding",
    "options": '{"size": 8}',
}


@pytest.mark.integration
@pytest.mark.parametrize(("fields", "has_embed"), [({}, False), (CLASS, False), (CLASS, True)])
def test_a_changed_prefix_embeds_every_source_again(folder, chain, fields, has_embed):
    def call(prefix, payload, *nodes):
        model = "embedding model", {**fields, "passage_prefix": prefix, "question_prefix": prefix}
        return chain(*nodes, e=model).call(payload)["payload"]

    chosen = {"embeddings": "e"}
    store = [("embed", chosen), "vector store"] if has_embed else [("vector store", chosen)]
    call("", ["One.", "Two."], *store)
    for prefix in ("passage: ", "", "document: "):
        assert call(prefix, ["One."], *store)["embedded"] == 2 + has_embed  # it adds its own
        best = call(prefix, "Two.", ("retrieve", chosen))[0]
        assert (best["text"], best["distance"]) == ("Two.", pytest.approx(0, abs=1e-5))
    assert call(prefix, ["One."], *store)["embedded"] == 0
    if fields:
        assert call("", "document: Two.", ("retrieve", chosen))[0]["text"] == "Two."
    with pytest.raises(CallError, match=r"different passage prefix.*Run the vector store node"):
        call("other: ", "Two.", ("retrieve", chosen))
