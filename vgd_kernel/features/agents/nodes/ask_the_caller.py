"""The ``ask the caller`` node: pauses a published tool's call until the caller provides input."""

from typing import Any, Literal, Self

from pydantic import Field

from vgd_kernel.features.agents.nodes._calling import COLOR
from vgd_kernel.features.agents.offers import REQUESTS
from vgd_kernel.model import UNDEFINED, Context, Message, Node, NodeSpec, Receive
from vgd_kernel.model.fields import Item, checked, field
from vgd_kernel.model.form import hint
from vgd_kernel.system.json_schema import parse_schema
from vgd_kernel.toolkit.js.mustache import compile_template
from vgd_kernel.toolkit.llm.questions import Question


class Need(Item):
    """One thing that the caller is asked for."""

    name: str = Field(default="answer", title="Name")
    kind: Literal["person", "model", "roots"] = Field(default="person", title="From")
    text: str = Field(default="", title="Question", description="A Mustache template.")
    form: str = Field(
        default="", title="Form", description="A JSON Schema. Leave empty for a single string."
    )
    required: bool = Field(default=True, title="Required")


class AskTheCaller(Node):
    """Pauses a call to an *offer* until the caller provides the requested input.

    Each row asks the caller's **person** for text or, with a JSON Schema, a form (MCP elicitation),
    the caller's **model** for a completion (sampling), or for the **folders** that the caller works
    in (roots). A2A callers get `input-required`, HTTP callers the status 202.

    **Output**: the same message; `msg.answer.NAME` is the text, the form's values or the list of
    folders. It is null when the person declines, or when the client cannot supply a row that is
    not required; a required one ends the call with an error.

    The question is also in the *Questions* panel, and is stored like those of *ask a person*.
    """

    spec = NodeSpec(
        type="ask the caller",
        category="agents",
        color=COLOR,
        icon="person",
        reaches="nothing",
        keeps=True,
        tags=("mcp", "a2a", "elicitation", "sampling", "roots", "input required"),
        form={
            "needs.kind": hint(labels={"person": "Person", "model": "Model", "roots": "Folders"}),
            "needs.text": hint(when={"kind": ["person", "model"]}),
            "needs.form": hint(when={"kind": ["person"]}),
        },
    )

    needs: list[Need] = Field(default=[Need(text="Which one?")], title="Ask for")

    @checked
    def _check_needs(self) -> Self:
        names = [need.name.strip() for need in self.needs]
        if not names or not all(names) or len(set(names)) < len(names):
            raise ValueError("at least one row, each with a unique name")
        for need in self.needs:
            if need.form.strip():
                parse_schema(need.form)
        return self

    def start(self, ctx: Context) -> Receive:
        """Restore stored questions, and ask one for each message."""
        rows = {need.name.strip(): need for need in self.needs}
        with field(ctx, "needs"):
            texts = {
                name: compile_template(need.text, lambda _: UNDEFINED, escape=False)
                for name, need in rows.items()
            }
        forms = {name: parse_schema(need.form) for name, need in rows.items() if need.form.strip()}

        async def resume(question: Question, answer: Any) -> None:
            names = list(question.details[REQUESTS])
            is_by_name = isinstance(answer, dict) and answer.keys() <= set(names)
            values = answer if is_by_name else {names[0]: answer}  # as typed at the canvas
            ctx.send({**question.msg, "answer": dict.fromkeys(names) | values})

        def show_count(count: int) -> None:
            ctx.status(*(("yellow", "ring", f"{count} waiting") if count else ()))

        people = ctx.people(resume, on_change=show_count)

        async def receive(msg: Message) -> None:
            requests: dict[str, dict[str, Any]] = {
                name: {"kind": need.kind, "text": texts[name](msg), "form": forms.get(name)}
                | {"required": need.required}
                for name, need in rows.items()
            }
            text = "\n".join(filter(None, (each["text"] for each in requests.values())))
            await people.ask(msg, text or "Which folders?", details={REQUESTS: requests})

        return receive
