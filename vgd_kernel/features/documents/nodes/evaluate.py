"""The evaluate node: how well a flow finds and answers, run after run."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

from pydantic import Field

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.ai.nodes._model_nodes import is_whole
from vgd_kernel.features.documents.nodes import _forms
from vgd_kernel.features.documents.nodes._grading import grade
from vgd_kernel.features.documents.nodes._library import Library
from vgd_kernel.features.documents.nodes._questions import part_of
from vgd_kernel.features.documents.nodes._scores import TITLES, means, report
from vgd_kernel.features.tables.nodes.plot import MIME
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, config_field, text_field

MOST_OPEN = 64
"""Runs that wait for more questions; one in which a question failed never ends."""

_OF_ONE_QUESTION = ("parts", "case", "question", "sources", "passages", "cited", "usage")


class Evaluate(Node):
    """Scores how well the nodes before it find and answer, and draws the scores of all runs.

    Send a list or a table of cases through *retrieve*, perhaps *rerank* and *answer*, to this node:

    `{"question": "When is service due?", "source": "pump.pdf, page 4", "answer": "2000 hours"}`

    `source` is a part of the right citation, or a list of all that should be found. `answer` is a
    phrase that a right answer contains, or a list of alternatives.

    **Output**: one message for the whole list. Its `payload` has the mean scores from 0 to 1,
    `msg.rows` has those of each question, and `msg.figure` is the Plotly report.

    | Score | Means |
    | --- | --- |
    | `recall` | The sources are among the first *k* passages |
    | `mrr` | 1 if the first passage is right, ½ if the second is, … |
    | `cited` | The answer cites a right source |
    | `with_sources` | The answer has the phrase |
    | `without_sources` | *Model* has the phrase when it is asked without any passages |
    | `judged_with_sources`, `judged_without_sources` | *Judge* says that it means the same |

    Runs are kept in the file under the name of the evaluation. `msg.label` names a run.
    """

    spec = NodeSpec(
        type="evaluate",
        category="documents",
        color=_forms.COLOR,
        icon="chart",
        displays=True,
        modules=_forms.STORE_MODULES,
        extra="vectors",
        tags=("rag", "recall", "judge", "quality", "report", "metrics"),
    )

    evaluation: str = text_field(
        "Questions", title="Evaluation", description="Title of the report."
    )
    file: str = _forms.file_field()
    k: int = Field(default=5, ge=1, le=1000, title="Passages that count (k)")
    model: str = config_field(
        "chat model", title="Model", description="Answers each question without sources too."
    )
    judge: str = config_field(
        "chat model", title="Judge", description="Compares answers with the expected ones."
    )

    def start(self, ctx: Context) -> Receive:
        """Return the handler, which collects the rows of a sequence until it has all."""
        library = Library(ctx, file=self.file)
        model, judge = (model_client(ctx, id) if id else None for id in (self.model, self.judge))
        runs: dict[str, dict[int, dict[str, Any]]] = {}
        counts: dict[str, int] = {}

        async def work(msg: Message) -> Message | None:
            if not is_whole(msg):
                return None
            row = await grade(ctx, msg, k=self.k, model=model, judge=judge)
            parts = part_of(msg, "parts") or {"id": ctx.new_id(), "count": 1}
            id = str(parts.get("id"))
            rows = runs.setdefault(id, {})
            rows[parts.get("index", 0)] = row
            counts[id] = parts.get("count") or counts.get(id, 0)
            if len(rows) != counts[id]:
                ctx.status("blue", "dot", f"{len(rows)} of {counts[id] or '…'}")
                if len(runs) > MOST_OPEN:
                    oldest = next(iter(runs))
                    del runs[oldest], counts[oldest]
                return None
            del runs[id], counts[id]
            return await self._report(ctx, library, msg, [rows[at] for at in sorted(rows)])

        at_once = max((client.at_once for client in (model, judge) if client), default=1)
        return ctx.parallel(work, at_once=at_once)

    async def _report(
        self, ctx: Context, library: Library, msg: Message, rows: list[dict[str, Any]]
    ) -> Message:
        scores = means(rows)
        time = datetime.fromtimestamp(ctx.time(), UTC).isoformat(timespec="seconds")
        run = {
            "label": str(msg.get("label", "")),
            "time": time,
            "k": self.k,
            "questions": len(rows),
        }
        history = await library.in_store(lambda store: store.record(self.evaluation, run | scores))
        figure = report(self.evaluation, history)
        text = ", ".join(f"{TITLES[name]} {score:.0%}" for name, score in scores.items())
        ctx.display({MIME: figure, "text/plain": text})
        ctx.status("green", "dot", text.partition(",")[0])
        rest = {key: value for key, value in msg.items() if key not in _OF_ONE_QUESTION}
        return rest | {"payload": history[-1], "rows": rows, "figure": figure}
