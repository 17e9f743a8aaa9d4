"""What a retrieve node does with a message: one search, or one for each question of a list."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.documents.nodes._library import Library
from vgd_kernel.features.documents.nodes._questions import json_object, part_of, question_in
from vgd_kernel.model import Context, Message, clone, clone_value
from vgd_kernel.model.errors import FlowError

if TYPE_CHECKING:
    from vgd_kernel.features.documents.nodes.retrieve import Retrieve

MOST_QUESTIONS = 10_000


class Retrieving:
    """The work of one retrieve node."""

    def __init__(self, ctx: Context, config: Retrieve) -> None:
        """Take the node; the store is opened by the first question."""
        self._ctx, self._config = ctx, config
        self._library = Library(ctx, file=config.file, embeddings=config.embeddings)
        self._filter = json_object(config.filter, "filter")

    async def work(self, msg: Message) -> list[list[Message]]:
        """Return the messages for the output; those of a list keep its id, unlike *split*'s."""
        payload: Any = msg.get("payload")
        questions = payload.to_dict("records") if hasattr(payload, "columns") else payload
        if not isinstance(questions, list) or _is_vector(questions):
            return [[await self._retrieve(msg)]]
        if not 0 < len(questions) <= MOST_QUESTIONS:
            raise FlowError(f"saw {len(questions):,} questions; expected 1 to {MOST_QUESTIONS:,}.")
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
        config, query = self._config, await self._query(msg)
        filters = [each for each in (self._filter, msg.get("filter")) if each not in (None, {})]
        where = {"$and": filters} if filters else None
        passages = await self._library.in_store(
            lambda store: store.search(config.collection, count=config.count, where=where, **query),
            create=False,
        )
        if (limit := config.max_distance) is not None:
            passages = [each for each in passages if (each["distance"] or 0) <= limit]
        if isinstance(msg["payload"], Mapping):
            msg["case"] = msg["payload"]
        if query["text"]:
            msg["question"] = query["text"]
        msg.pop("vector", None)  # it belongs to a payload that is gone
        return msg | {"payload": passages, "sources": clone_value(passages), "untrusted": True}

    async def _query(self, msg: Message) -> dict[str, Any]:
        payload, mode = msg.get("payload"), self._config.mode
        if _is_vector(payload):
            return {"text": "", "vector": payload, "mode": "vectors"}
        text = question_in(payload, "the payload")
        vector, model = msg.get("vector"), part_of(msg, "embedding").get("model", "")
        if vector is None and mode != "words":
            vector, model = await self._library.question(text), await self._library.model()
        return {"text": text, "vector": vector, "model": model, "mode": mode}


def _is_vector(value: Any) -> bool:
    if isinstance(value, list):
        return bool(value) and not isinstance(value[0], (str, Mapping))
    return hasattr(value, "ndim")
