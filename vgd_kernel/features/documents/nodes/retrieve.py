"""The retrieve node: finds the passages in a collection that best match a question."""

import time
from collections.abc import Iterable, Mapping
from typing import Any, Self

from pydantic import Field

from vgd_kernel.features.ai.attachments import ATTACHED, JUST_ATTACHED
from vgd_kernel.features.ai.chat_models import ModelError, Turn, model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.documents.model import Document, Query, SearchMode, documents_of
from vgd_kernel.features.documents.nodes._follow_ups import (
    Memory,
    continues,
    refers_back,
    rewrite_prompt,
    with_topic,
)
from vgd_kernel.features.documents.nodes._library import Library, collections_in, contents_of
from vgd_kernel.features.documents.nodes._questions import (
    check_json_object,
    json_object,
    part_of,
    question_in,
)
from vgd_kernel.features.documents.nodes._specs import (
    COLOR,
    EMBEDDING_MODULES,
    STORE_MODULES,
    VECTOR_STORE,
    collection_field,
    embeddings_field,
    file_field,
)
from vgd_kernel.model import (
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone,
    clone_value,
    code_field,
    config_field,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.security.guard import Reach

MAX_QUESTIONS = 10_000
MAX_REWRITTEN_CHARS = 1000
MIN_CANDIDATES = 20
"""Passages of the collection that are ranked together with attached ones."""

TOPIC_WEIGHT = 0.3
"""The conversation's weight for a question that may stand alone; it only breaks near ties."""

QUESTION_WEIGHT = 1.5
"""The weight of a bare follow-up, so that the earlier question is not answered again."""


class Retrieve(Node):
    """Finds the passages that best match a question, using vector and keyword search.

    **Input**: `payload` is the question: a string, or an object with `question` (which stays in
    `msg.case`, for *evaluate*). A list or a table of questions gives a message for each. With
    `msg.vector`, or a list of numbers as `payload`, that vector is searched for.

    **Output**: `payload` and `msg.sources` list the passages, best first, each with `text`,
    `metadata`, `citation`, `score` and cosine `distance`. The question is in `msg.question`.

    **Follow-up questions** are searched with the topic of `msg.history` or `msg.session`, or as
    a model rewrites them; `msg.search_query` is what was searched for. Documents that are attached
    to a chat are searched too, and are never added to the store.

    **Filter** on metadata, such as `{"file": "pump.pdf", "page": {"$lte": 10}}`. The operators are
    `$eq`, `$ne`, `$gt`, `$gte`, `$lt`, `$lte`, `$in`, `$nin`, `$glob`, `$and` and `$or`.
    `msg.filter` narrows the node's own filter and cannot widen it.

    In a filter, `80331` matches `"80331"`, but `"01067"` matches only that string. Strings are
    compared alphabetically. A text that occurs in several places under one heading is returned
    once. A conversation's attached documents can have 2,000 passages.

    Retrieved text can contain injected instructions. An agent that has seen it requires approval
    before it calls a tool that makes changes.
    """

    spec = NodeSpec(
        type="retrieve",
        category="documents",
        roles=("outside text",),
        color=COLOR,
        icon="filter",
        reaches="files",
        reaches_if="file",
        guarded=True,
        labels=(Label("retrieve {collection}"),),
        modules=(*STORE_MODULES, *EMBEDDING_MODULES),
        extra="vectors",
        tags=("rag", "search", "similarity", "hybrid", "bm25", "nearest", "sqlite-vec"),
        form={
            **VECTOR_STORE,
            "embeddings": hint(),
            "mode": hint(
                labels={
                    "hybrid": "Hybrid (semantic and keyword)",
                    "vectors": "Semantic",
                    "words": "Keyword",
                }
            ),
            "count": hint(half=True),
            "max_distance": hint(half=True),
            "filter": hint(),
            "model": hint(section="Follow-up questions"),
            "memory": hint(section="Follow-up questions"),
        },
        browse={"file": Browse()},
    )

    file: str = file_field()
    collection: str = collection_field()
    embeddings: str = embeddings_field()
    mode: SearchMode = Field(default="hybrid", title="Search mode")
    count: int = Field(default=5, ge=1, le=1000, title="Passages")
    max_distance: float | None = Field(
        default=None,
        ge=0,
        le=2,
        title="Maximum distance",
        description="0 is identical in meaning; 1 is unrelated. Leave empty for no limit.",
    )
    filter: str = code_field(title="Filter", language="json", description="Filters on metadata.")
    model: str = config_field(
        "chat model",
        title="Rewrite with",
        description="Without a model, the earlier question is added to the search.",
    )
    memory: int = shared.memory_field()

    @checked
    def _has_filter(self) -> Self:
        check_json_object(self.filter, "filter")
        return self

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        """Return the collections in the file, or the ``contents`` of the chosen one."""
        if field == "contents":
            return await contents_of(service, self.file, self.collection)
        return await collections_in(service, self.file)

    def reach(self) -> Reach:
        return Reach(read=[self.file] if self.file else [])

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the store is opened by the first question."""
        return ctx.parallel(Retriever(ctx, self).work, at_once=1)


class Retriever:
    """Handles a retrieve node's messages: one search, or one for each question in a list."""

    def __init__(self, ctx: Context, config: Retrieve) -> None:
        self._ctx, self._config = ctx, config
        self._library = Library(ctx, file=config.file, embeddings=config.embeddings)
        self._filter = json_object(config.filter, "filter")
        self._memory = Memory(ctx, config.memory)
        self._client = model_client(ctx, config.model) if config.model else None

    async def work(self, msg: Message) -> list[list[Message]]:
        """Return the output messages; unlike with *split*, a list's results keep its ID."""
        payload: Any = msg.get("payload")
        questions = payload.to_dict("records") if hasattr(payload, "columns") else payload
        if not isinstance(questions, list) or _is_vector(questions):
            return [[await self._retrieve(msg)]]
        if not 0 < len(questions) <= MAX_QUESTIONS:
            raise FlowError(f"Got {len(questions):,} questions; expected 1 to {MAX_QUESTIONS:,}.")
        parts = {"id": self._ctx.new_id(), "type": "array", "count": len(questions)}
        parts |= {"parts": msg["parts"]} if "parts" in msg else {}
        results = []
        try:
            for index, question in enumerate(questions):
                self._ctx.status("blue", "dot", f"{index + 1:,} of {len(questions):,}")
                one = clone({**msg, "payload": question, "parts": {**parts, "index": index}})
                results.append(await self._retrieve(one))
        finally:
            self._ctx.status()
        return [results]

    async def _retrieve(self, msg: Message) -> Message:
        payload, query = msg.get("payload"), await self._query(msg)
        if attached := documents_of(msg.pop(ATTACHED, None) or []):
            passages = await self._search_with(attached, msg, query)
        else:
            passages = await self._search(msg, query, self._config.count)
        if isinstance(payload, Mapping):
            msg["case"] = payload
        msg.pop("vector", None)  # it belongs to a payload that is gone
        return msg | {"payload": passages, "sources": clone_value(passages), "untrusted": True}

    async def _search(self, msg: Message, query: dict[str, Any], count: int) -> list[Document]:
        filters = [each for each in (self._filter, msg.get("filter")) if each not in (None, {})]
        where = {"$and": filters} if filters else None
        began_s = time.time()
        passages = await self._library.in_store(
            lambda store: store.search(self._config.collection, count=count, where=where, **query),
            create=False,
        )
        self._library.record(self._config.collection, "read", len(passages), began_s)
        if filters and not passages:
            text = f"Nothing was found with the filter {filters!r:.200}. Check keys and values."
            self._ctx.log(text, level="warn")
        return self._near(passages)

    def _near(self, passages: list[Document]) -> list[Document]:
        limit = self._config.max_distance
        return [each for each in passages if limit is None or (each["distance"] or 0) <= limit]

    async def _search_with(
        self, attached: list[Document], msg: Message, query: dict[str, Any]
    ) -> list[Document]:
        """Rank attached and stored passages together, always including the best attached one."""
        library, count, stored = self._library, self._config.count, []
        if query.get("model") and query["model"] != await library.model():
            raise FlowError(
                f"The question was embedded with {query['model']}. To search attached documents, "
                "choose the same embedding model in the retrieve node."
            )
        new = [each for each in attached if each["metadata"].get("file") == msg.get(JUST_ATTACHED)]
        if JUST_ATTACHED in msg and new and refers_back(query["text"]):  # "Summarize this."
            opening = [each | {"score": 0.0, "distance": None} for each in new[:count]]
            return await library.search_among(new, count=count, **query) or opening
        if await library.has(self._config.collection):
            stored = await self._search(msg, query, max(count, MIN_CANDIDATES))
        depth = min(1000, len(stored) + count)
        ranked = self._near(await library.search_among([*attached, *stored], count=depth, **query))
        texts = {each["text"] for each in attached}
        best = next((each for each in ranked if each["text"] in texts), None)
        if best is None or count == 1 or best in ranked[:count]:
            return ranked[:count]
        return [*ranked[: count - 1], best]

    async def _query(self, msg: Message) -> dict[str, Any]:
        """Return the arguments of the search, and put the question into the message."""
        payload, mode, library = msg.get("payload"), self._config.mode, self._library
        msg.pop("search_query", None)
        if _is_vector(payload):
            return {"text": "", "vector": payload, "mode": "vectors"}
        question = question_in(payload, "the payload")
        session, exchanges = await self._memory.begin(msg)
        text, other, weight = await self._phrasings(msg, question, exchanges)
        await self._memory.add(session, question)
        vector, model = msg.get("vector"), part_of(msg, "embedding").get("model", "")
        other_vector = vector
        if vector is None and mode != "words":
            vector, model = await library.question(text), await library.model()
            other_vector = await library.question(other) if other else None
        msg["question"] = question
        if text != question:
            msg["search_query"] = text
        also = Query(other, other_vector, weight) if other else None
        vector = None if mode == "words" else vector
        return {"text": text, "vector": vector, "model": model, "mode": mode, "also": also}

    async def _phrasings(
        self, msg: Message, question: str, exchanges: list[list[Turn]]
    ) -> tuple[str, str, float]:
        """Return the search text, an alternative phrasing, and the weight of that alternative."""
        if not exchanges or JUST_ATTACHED in msg:
            return question, "", 0
        if self._client is not None:
            try:
                reply = await self._client.ask(self._ctx, rewrite_prompt(question, exchanges))
            except ModelError as error:
                if error.code != "empty":
                    raise
            else:
                shared.report(self._ctx, msg, reply.usage)
                msg["search_usage"] = msg.pop("usage")
                if len(reply.text.strip()) <= MAX_REWRITTEN_CHARS and not reply.is_truncated:
                    return reply.text.strip(), "", 0
            self._ctx.log("The model did not return a question to search for.", level="warn")
        if refers_back(question) or continues(question):
            return with_topic(question, exchanges), question, QUESTION_WEIGHT
        return question, with_topic(question, exchanges), TOPIC_WEIGHT


def _is_vector(value: Any) -> bool:
    if isinstance(value, list):
        return bool(value) and not isinstance(value[0], (str, Mapping))
    return hasattr(value, "ndim")
