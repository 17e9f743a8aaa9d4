"""The flows that the kits of MCP and A2A call: the fixtures they ask for, of ordinary nodes."""

from __future__ import annotations

import base64
import contextlib
import json
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
from patience import PATIENCE_S
from servers import Served
from waiting import wait_until

from vgd_kernel import Flow

PNG = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8DwHwAFBQIAX8jx0gAAAABJRU5ErkJggg=="  # noqa: E501
WAV = "UklGRiYAAABXQVZFZm10IBAAAAABAAEAQB8AAAB9AAACABAAZGF0YQIAAAA="
IMAGE = {"type": "image", "data": PNG, "mimeType": "image/png"}

SCHEMA_2020 = {
    "$schema": "https://json-schema.org/draft/2020-12/schema",
    "type": "object",
    "$defs": {
        "address": {
            "$anchor": "addressDef",
            "type": "object",
            "properties": {"street": {"type": "string"}, "city": {"type": "string"}},
        }
    },
    "properties": {
        "name": {"type": "string"},
        "address": {"$ref": "#/$defs/address"},
        "contactMethod": {"type": "string", "enum": ["phone", "email"]},
        "phone": {"type": "string"},
        "email": {"type": "string"},
    },
    "allOf": [{"anyOf": [{"required": ["phone"]}, {"required": ["email"]}]}],
    "if": {"properties": {"contactMethod": {"const": "phone"}}, "required": ["contactMethod"]},
    "then": {"required": ["phone"]},
    "else": {"required": ["email"]},
    "additionalProperties": False,
}
DEFAULTS = {
    "name": {"type": "string", "default": "John Doe"},
    "age": {"type": "integer", "default": 30},
    "score": {"type": "number", "default": 95.5},
    "status": {"type": "string", "enum": ["active", "inactive", "pending"], "default": "active"},
    "verified": {"type": "boolean", "default": True},
}
_PLAIN = {"type": "string", "enum": ["option1", "option2", "option3"]}
_TITLED = [{"const": f"value{n}", "title": f"Choice {n}"} for n in (1, 2, 3)]
ENUMS = {
    "untitledSingle": _PLAIN,
    "titledSingle": {"type": "string", "oneOf": _TITLED},
    "legacyEnum": {"type": "string", "enum": ["opt1", "opt2", "opt3"], "enumNames": list("ABC")},
    "untitledMulti": {"type": "array", "items": _PLAIN},
    "titledMulti": {"type": "array", "items": {"anyOf": _TITLED}},
}


class Drawing(Flow):
    """A flow with short ways to add the nodes of a fixture."""

    def chain(self, kind: str, name: str, *steps: Any, **fields: Any) -> None:
        """Add a tool, resource or prompt, and the nodes that answer it."""
        node = self.add(kind, name=name, **fields)
        for step in (*steps, self.add("link out", mode="return")):
            node = node >> step

    def text(self, template: str) -> Any:
        """Add a node that answers with a text."""
        return self.add("template", template=template)

    def sets(self, **values: Any) -> Any:
        """Add a node that sets properties of the message."""
        rules = [
            {"t": "set", "p": name, "pt": "msg"} | {"tot": "bin", "to": json.dumps(list(value))}
            if isinstance(value, bytes)
            else {"t": "set", "p": name, "pt": "msg", "tot": "json", "to": json.dumps(value)}
            for name, value in values.items()
        ]
        return self.add("change", rules=rules)

    def tell(self, kind: str, text: str, **fields: Any) -> Any:
        """Add a node that tells the caller something."""
        return self.add("tell the caller", kind=kind, text=text, **fields)

    def ask(self, *needs: dict[str, Any]) -> Any:
        """Add a node that asks the caller for something."""
        return self.add("ask the caller", needs=list(needs))

    def pause(self, milliseconds: int = 50) -> Any:
        """Add a delay."""
        return self.add("delay", timeout=str(milliseconds), timeoutUnits="milliseconds")


def _schema(**properties: Any) -> str:
    return json.dumps({"type": "object", "properties": properties})


def _form(name: str, text: str, /, **properties: Any) -> dict[str, Any]:
    return {"name": name, "text": text, "form": _schema(**properties)}


def _embedded(uri: str, text: str) -> dict[str, Any]:
    return {"type": "resource", "resource": {"uri": uri, "mimeType": "text/plain", "text": text}}


def _words(text: str) -> dict[str, str]:
    return {"type": "text", "text": text}


def mcp_flow() -> Flow:
    """Return the flow for the server scenarios of ``@modelcontextprotocol/conformance``."""
    f, string = Drawing("everything"), {"type": "string"}

    def tool(name: str, *steps: Any, **fields: Any) -> None:
        f.chain("tool", f"test_{name}", *steps, **fields)

    tool("simple_text", f.text("This is a simple text response for testing."))
    tool("image_content", f.sets(payload=base64.b64decode(PNG)))
    tool("audio_content", f.sets(payload=base64.b64decode(WAV)))
    embedded = _embedded("test://embedded-resource", "This is an embedded resource content.")
    tool("embedded_resource", f.sets(payload=[embedded]))
    tool("multiple_content_types", f.sets(payload=[_words("Several:"), IMAGE, embedded]))
    for name in ("tool_with_logging", "logging_tool"):
        lines = [f.tell("log", f"Tool {step}") for step in ("started", "working", "completed")]
        tool(name, lines[0], f.pause(), lines[1], f.pause(), lines[2], f.text("done"))
    steps = [f.tell("progress", f"{n} %", percent=n) for n in (0, 50, 100)]
    tool("tool_with_progress", steps[0], f.pause(), steps[1], f.pause(), steps[2], f.text("done"))
    tool("error_handling", f.add("python", code="raise RuntimeError('an intended error')"))
    tool("reconnection", f.pause(200), f.text("done"))
    tool("x_mcp_header", json_schema=_schema(region={**string, "x-mcp-header": "Region"}))
    f.chain("tool", "json_schema_2020_12_tool", json_schema=json.dumps(SCHEMA_2020))
    tool("trigger_tool_change", f.tell("changed", "tools"))
    tool("trigger_prompt_change", f.tell("changed", "prompts"))

    model = {"name": "greeting", "kind": "model", "text": "Say hello. {{payload.prompt}}"}
    roots = {"name": "client_roots", "kind": "roots"}
    person = _form("user_name", "What is your name?", name=string)
    confirm = _form("confirm", "Please confirm", ok={"type": "boolean"})
    response = f.text("LLM response: {{answer.greeting}}")
    tool("sampling", f.ask(model), response, parameters=[{"name": "prompt"}])
    tool("missing_capability", f.ask(model))
    user = _form("user", "{{payload.message}}", username=string, email=string)
    response = f.text("User response: {{answer.user.username}}")
    tool("elicitation", f.ask(user), response, parameters=[{"name": "message"}])
    tool("streaming_elicitation", f.ask(person))
    for name, form in (("sep1034_defaults", DEFAULTS), ("sep1330_enums", ENUMS)):
        tool(f"elicitation_{name}", f.ask(_form("form", "Fill in", **form)), f.text("completed"))
    capital = {**model, "name": "capital_question", "text": "What is the capital of France?"}
    rounds = {
        "elicitation": [[person]],
        "sampling": [[capital]],
        "list_roots": [[roots]],
        "request_state": [[confirm]],
        "tampered_state": [[confirm]],
        "multiple_inputs": [[person, model, roots]],
        "multi_round": [[{**person, "name": "step1"}], [_form("step2", "Color?", color=string)]],
        "capabilities": [[{**need, "required": False} for need in (person, model)]],
    }
    for name, questions in rounds.items():
        answer = f.text("state-ok: Hello, {{answer.user_name.name}}{{answer.capital_question}}!")
        tool(f"input_required_result_{name}", *(f.ask(*needs) for needs in questions), answer)

    for uri, step in {
        "static-text": f.text("This is the content of the static text resource."),
        "static-binary": f.sets(payload=base64.b64decode(PNG)),
        "template/{id}/data": f.text("Data for ID: {{payload.id}}"),
        "watched-resource": f.text("Watched resource content"),
    }.items():
        f.chain("offered resource", uri.partition("/")[0], step, uri=f"test://{uri}")
    quoted = json.dumps([_embedded("{{{payload.resourceUri}}}", "Content."), _words("Use it.")])
    context = f.ask(_form("user_context", "What context?", context=string))
    for name, arguments, *steps in [
        ("simple_prompt", (), f.text("This is a simple prompt for testing.")),
        ("prompt_with_arguments", ("arg1", "arg2"), f.text("{{payload.arg1}} {{payload.arg2}}")),
        ("prompt_with_embedded_resource", ("resourceUri",), f.text(quoted), f.add("json")),
        ("prompt_with_image", (), f.sets(payload=[IMAGE, _words("Please analyze it.")])),
        ("input_required_result_prompt", (), context, f.text("{{answer.user_context.context}}")),
    ]:
        rows = [{"name": argument} for argument in arguments]
        f.chain("offered prompt", f"test_{name}", *steps, parameters=rows)
    f.offer("mcp", per_minute=0, questions="caller")
    return f


def a2a_flow() -> Flow:
    """Return the flow for a2a-tck, whose scenarios are chosen by the start of a message's id."""
    f = Drawing("agent")
    file = {"payload": b"file", "filename": "output.txt"}
    link = {"type": "resource_link", "uri": "https://example.com/output.txt", "name": "output.txt"}
    chunks = (f.tell("text", "chunk-1 "), f.text("chunk-1 chunk-2"))
    scenarios = {
        "tck-input-required": [f.ask({"text": "Go on?"})],
        "tck-complete-task": [f.sets(payload="Hello from TCK", reply="status")],
        "tck-message-response": [f.sets(payload="Direct message response", reply="message")],
        "tck-reject-task": [f.sets(payload="rejected", reply="rejected")],
        "tck-artifact-text": [f.text("Generated text content")],
        "tck-artifact-file-url": [f.sets(payload=[{**link, "mimeType": "text/plain"}])],
        "tck-(stream-)?artifact-file": [f.sets(**file)],
        "tck-artifact-data": [f.sets(payload={"key": "value", "count": 42})],
        "tck-stream-artifact-chunked": chunks,
        "tck-stream-artifact-text": [f.text("Streamed text content")],
        "test-resubscribe": [f.pause(4000), f.text("done")],
        ".": [f.text("Stream hello from TCK")],
    }
    rules = [{"t": "regex", "v": f"^{start}", "vt": "str"} for start in scenarios]
    switch = f.add(
        "switch", property="request.messageId", rules=rules, checkall="false", outputs=len(rules)
    )
    f.add("tool", name="run", description="Plays a scenario.", any_payload=True) >> switch
    back = f.add("link out", mode="return")
    for port, steps in enumerate(scenarios.values()):
        node = switch[port]
        for step in (*steps, back if port else switch):  # an answer chooses the next scenario
            node = node >> step
    f.offer("a2a", per_minute=0, questions="caller", push_hosts=["127.0.0.1"])
    return f


@contextlib.contextmanager
def served(flow: Flow, name: str) -> Iterator[str]:
    """Run ``vgd serve`` with a flow until the block ends; give the URL of an offer."""
    with tempfile.TemporaryDirectory() as folder:
        file = flow.save(Path(folder, "offer.flow.json"))
        environment = {**os.environ, "XDG_STATE_HOME": folder}
        with Served(Path(folder), file, environment=environment) as server:
            url = f"{server.url}/offers/{name}"
            wait_until(lambda: httpx.get(url, trust_env=False, timeout=PATIENCE_S).is_success)
            yield url
        if "Traceback" in (text := "\n".join(server.lines)):
            print(text[text.index("Traceback") - 200 :][:4000])
