"""The retrieve node: the passages of a collection that suit a question."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Self

from pydantic import Field

from vgd_kernel.features.documents.model import SearchMode
from vgd_kernel.features.documents.nodes import _forms
from vgd_kernel.features.documents.nodes._library import collections_in
from vgd_kernel.features.documents.nodes._questions import check_json_object
from vgd_kernel.features.documents.nodes._retrieving import Retrieving
from vgd_kernel.model import Context, Label, Node, NodeSpec, Receive, code_field
from vgd_kernel.model.fields import checked
from vgd_kernel.model.node import FindService


class Retrieve(Node):
    """Finds the passages that best suit a question, by meaning and by words.

    **Input**: `payload` is the question: a text, or an object with `question` (which stays in
    `msg.case`, for *evaluate*). A list or a table of questions gives a message for each. With
    `msg.vector`, or a list of numbers as `payload`, that vector is searched for.

    **Output**: `payload` and `msg.sources` list the passages, best first, each with `text`,
    `metadata`, `citation`, `score` and cosine `distance`. The question is in `msg.question`.

    **Filter** on metadata, such as `{"file": "pump.pdf", "page": {"$lte": 10}}`. There are `$eq`,
    `$ne`, `$gt`, `$gte`, `$lt`, `$lte`, `$in`, `$nin`, `$glob`, `$and` and `$or`. `msg.filter`
    narrows the node's own filter and cannot widen it.

    Retrieved text may hold instructions from whoever wrote it. An agent that has seen it asks a
    person before it uses a tool that changes something.
    """

    spec = NodeSpec(
        type="retrieve",
        category="documents",
        color=_forms.COLOR,
        icon="filter",
        labels=(Label("retrieve {collection}"),),
        modules=(*_forms.STORE_MODULES, *_forms.MODEL_MODULES),
        extra="vectors",
        tags=("rag", "search", "similarity", "hybrid", "bm25", "nearest", "sqlite-vec"),
        form=_forms.RETRIEVE,
    )

    file: str = _forms.file_field()
    collection: str = _forms.collection_field()
    embeddings: str = _forms.embeddings_field()
    mode: SearchMode = Field(default="hybrid", title="Search by")
    count: int = Field(default=5, ge=1, le=1000, title="Passages")
    max_distance: float | None = Field(
        default=None,
        ge=0,
        le=2,
        title="Largest distance",
        description="0 is the same meaning, 1 is unrelated. Empty: any.",
    )
    filter: str = code_field(title="Filter", language="json", description="On metadata.")

    @checked
    def _has_filter(self) -> Self:
        check_json_object(self.filter, "filter")
        return self

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the collections in the file."""
        return await collections_in(service, self.file)

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the store is opened by the first question."""
        return ctx.parallel(Retrieving(ctx, self).work, at_once=1)
