"""Runs one Assistant request: an *agent* node edits a draft and fixes its problems.

The agent runs in a flow of its own, with only its model and its tools. A model without tool calling
writes the arguments of the editing tool as its answer instead.
"""

import asyncio
import inspect
import json
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

from pydantic import ConfigDict, create_model

from vgd_kernel.features.ai.chat_models import ModelError, model_client
from vgd_kernel.features.assistants import prompts
from vgd_kernel.features.assistants.draft import Draft
from vgd_kernel.features.assistants.flow_tools import TOOLS, edit_open_flow
from vgd_kernel.model import Context, Message, Node, NodeSpec
from vgd_kernel.model.errors import FAILING_STEP_CODES, FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import stamped
from vgd_kernel.system.json_schema import schema_validator
from vgd_kernel.toolkit.llm.tools import Tool, ToolResult

AGENT, ANSWER = "assistant:agent", "assistant:answer"
_TAB, _TOOLBOX = "assistant:tab", "assistant:tools"
_MAX_STEPS = 30
_EDIT = re.compile(r'\{\s*"(?:nodes|remove)"\s*:')

_without_tools: set[str] = set()
"""Models that ignore tools. Another probe would push the prompt out of their server's cache."""


class Conversation:
    def __init__(self, draft: Draft, model: Entry, report: Callable[[str], None]) -> None:
        """``model`` is the chat model's entry, and ``report`` is called with each step."""
        self._draft, self._model, self._report = draft, model, report
        self._tools = {function: self._tool(function) for function in TOOLS}
        self._refusal = ""  # of the last edit
        self._probing = asyncio.Lock()
        self._ctx: Context

    def toolbox_type(self) -> type[Node]:
        """Return the node type that gives the agent this conversation's tools."""
        conversation = self

        class Toolbox(Node):
            spec = NodeSpec(
                type="assistant tools",
                category="ai",
                color="#DDDDDD",
                icon="tool",
                reaches="nothing",
                inputs=0,
            )

            def start(self, ctx: Context) -> None:
                conversation._ctx = ctx
                ctx.share(conversation)

        return Toolbox

    def entries(self) -> list[Entry]:
        """Return the agent's flow, without the model."""
        agent = {"model": self._model["id"], "tools": [_TOOLBOX], "most_steps": _MAX_STEPS}
        return [
            {"id": _TAB, "type": "tab"},
            {"id": _TOOLBOX, "type": "assistant tools", "z": _TAB, "wires": []},
            stamped({"id": AGENT, "type": "agent", "z": _TAB, "wires": [[ANSWER]], **agent}),
            {"id": "assistant:catch", "type": "catch", "z": _TAB, "wires": [[ANSWER]]},
            {"id": ANSWER, "type": "debug", "z": _TAB, "wires": []},
        ]

    async def tools(self) -> Sequence[Tool]:
        """Return the tools, or none if the model cannot call them."""
        key = json.dumps([self._model.get(field) for field in ("provider", "url", "model")])
        async with self._probing:
            try:
                if key not in _without_tools:
                    await model_client(self._ctx, self._model["id"]).need_tools()
            except ModelError as error:
                if error.code != "no-tools":
                    raise
                _without_tools.add(key)
        return [] if key in _without_tools else list(self._tools.values())

    async def answer(
        self,
        request: str,
        ask: Callable[[Message], Awaitable[Message]],
        earlier: Sequence[Sequence[str]],
        repairs: int,
    ) -> str:
        """Edit the draft as requested, and return the model's words.

        Args:
            ask: Sends a message to the agent, and returns its answer.
            earlier: Earlier requests, each with its answer.
            repairs: How often the model is sent back to a proposal with errors.

        Raises:
            ModelError: The model failed, or made no valid edit.
        """
        draft, start = self._draft, self._draft.document
        self._report("Asking the model")
        has_tools = bool(await self.tools())
        system = await asyncio.to_thread(prompts.instructions, draft, has_tools=has_tools)
        question = await asyncio.to_thread(prompts.question, draft, request)
        history = [] if has_tools else prompts.examples()
        history += [
            (draft.privacy.text(prompt), draft.privacy.text(response))
            for prompt, response in earlier
        ]
        for attempt in range(repairs + 1):
            reply = await ask({"payload": question, "system": system, "history": _turns(history)})
            if reply.get("error", {}).get("code") == "empty":  # its edits may be all it has to say
                reply = {"payload": "", "tools": []}
            text = words = _text_of(reply)
            if edit := None if reply["tools"] else _EDIT.search(text):
                draft.document, words = start, text[: edit.start()].partition("```")[0].strip()
                await self._apply(text[edit.start() :])
            elif edits := [call for call in reply["tools"] if call["name"] == "edit_open_flow"]:
                self._refusal = edits[-1].get("error", "")
            errors = [
                problem
                for problem in await asyncio.to_thread(draft.problems)
                if problem.severity == "error" or problem.code in FAILING_STEP_CODES
            ]
            problems = [self._refusal] if self._refusal else draft.describe(errors)
            if not problems or attempt == repairs:
                break
            self._report("Repairing the proposal")
            history.append((question, text))
            question = await asyncio.to_thread(prompts.repair, draft, problems, is_kept=not edit)
        if self._refusal or (not words and draft.document is start):
            raise ModelError(
                f"The model made no valid edit. {self._refusal or 'Its answer was empty.'} "
                "Rephrase the request, or choose a more capable model.",
                code="no-json",
            )
        return words

    async def _apply(self, text: str) -> None:
        tool, self._refusal = self._tools[edit_open_flow], ""
        try:
            await tool.call(schema_validator(tool.schema).read(text))
        except (FlowError, ValueError) as error:
            self._refusal = f"The edit was refused: {error}"

    def _tool(self, function: Callable[..., Any]) -> Tool:
        name, draft = function.__name__, self._draft
        fields: dict[str, Any] = {
            key: (each.annotation, ... if each.default is each.empty else each.default)
            for key, each in inspect.signature(function, eval_str=True).parameters.items()
            if key not in ("client", "canvas")
        }
        parameters = create_model(name, __config__=ConfigDict(extra="forbid"), **fields)
        is_edit = function is edit_open_flow

        async def run(arguments: dict[str, Any], properties: Mapping[str, Any]) -> ToolResult:
            self._report("Editing and checking the proposal" if is_edit else "Looking up nodes")
            try:
                return ToolResult(await asyncio.to_thread(function, draft, **arguments))
            except FlowError as error:
                raise FlowError(draft.privacy.text(str(error))) from None

        description, schema = inspect.getdoc(function) or "", parameters.model_json_schema()
        return Tool(name, description, schema, run, "changes" if is_edit else "reads")


def _turns(history: Sequence[tuple[str, str]]) -> list[dict[str, str]]:
    return [
        {"role": role, "content": text or "Done."}
        for exchange in history
        for role, text in zip(("user", "assistant"), exchange, strict=True)
    ]


def _text_of(reply: Message) -> str:
    if error := reply.get("error"):
        raise ModelError(str(error["message"]), code=str(error.get("code", "server")))
    if reply.get("truncated"):
        raise ModelError(
            'The answer was cut off at the token limit. Increase "Maximum output tokens" in the '
            "chat model, or ask for a smaller change.",
            code="cut",
        )
    return str(reply["payload"])
