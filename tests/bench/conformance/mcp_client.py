"""The client that the conformance suite starts: a flow with an *mcp server* and its nodes.

The script plays the person: fills in the form, sends messages, answers questions, and follows the
link of a sign-in as a browser would. All that goes over the wire is the product's.
"""

from __future__ import annotations

import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any
from urllib.parse import urljoin

import httpx

sys.path.append(str(Path(__file__).parents[2] / "tools"))

from counterparts import calling
from ports import free_port
from waiting import wait_until

SCENARIO = os.environ["MCP_CONFORMANCE_SCENARIO"]
CONTEXT = json.loads(os.environ.get("MCP_CONFORMANCE_CONTEXT") or "{}")
DOCUMENT = "https://conformance-test.local/client-metadata.json"
"""The client id that the suite expects; it is only compared, never fetched."""

EXAMPLES = {"string": "x", "integer": 1, "number": 1, "boolean": True, "object": {}, "array": []}


def form(url: str) -> dict[str, Any]:
    """Return what a person enters for the server."""
    if not SCENARIO.startswith("auth/"):
        return {"url": url}
    fields = {"url": url, "login": "person"}
    if "client_id" in CONTEXT:  # who was given a client id knows by whom
        about = httpx.get(
            urljoin(url, "/.well-known/oauth-protected-resource/mcp"), trust_env=False
        )
        fields |= {"client": CONTEXT["client_id"], "secret": CONTEXT["client_secret"]}
        fields["issuer"] = about.json()["authorization_servers"][0]
    return fields | ({"client": DOCUMENT} if SCENARIO == "auth/basic-cimd" else {})


def calls(tools: list[dict[str, Any]]) -> list[tuple[str, dict[str, Any]]]:
    """Return the tools to call, with their arguments."""
    schemas = {tool["name"]: tool["inputSchema"] for tool in tools}
    if "toolCalls" in CONTEXT:
        return [(call["name"], call.get("arguments", {})) for call in CONTEXT["toolCalls"]]
    if "json_schema_echo" in schemas:
        return [("json_schema_echo", {"schema": schemas["json_schema_2020_12_tool"]})]

    def example(schema: dict[str, Any]) -> dict[str, Any]:
        fields = schema.get("properties", {})
        return {name: EXAMPLES.get(fields[name].get("type")) for name in schema.get("required", ())}

    return [(name, example(schema)) for name, schema in schemas.items()]


def main(url: str) -> None:
    flow = calling("mcp tool", ("server", "mcp server", form(url)))
    for kind in ("resource", "prompt"):
        flow.add(f"mcp {kind}", id=kind, server="config") >> flow["out"]
    answered = set()

    def ask(node: str, **msg: Any) -> Any:
        before = {end: len(run.messages(end)) for end in ("out", "caught")}
        run.send(node, {"payload": {}, **msg})

        def attend() -> list[dict[str, Any]]:
            for question in run.questions():
                if question["id"] in answered:
                    continue
                answered.add(question["id"])
                if question["choices"]:
                    run.answer(question, "yes")
                else:
                    httpx.get(question["details"], follow_redirects=True, trust_env=False)
            return [msg for end, count in before.items() for msg in run.messages(end)[count:]]

        result = wait_until(attend)[0]
        if "error" in result:  # several scenarios want the client to refuse
            print(result["error"]["message"], file=sys.stderr)
            return []
        return result["payload"]

    with flow.run() as run:
        for name, arguments in calls(ask("node", tool="list:tools")):
            ask("node", tool=name, payload=arguments)
        if SCENARIO == "http-standard-headers":
            for resource in ask("resource"):
                ask("resource", uri=resource.get("uri"))
            for prompt in ask("node", tool="list:prompts"):
                ask("prompt", prompt=prompt["name"])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as state:
        os.environ |= {"VGD_STATE_DIR": state, "VGD_HTTP_PORT": str(free_port())}
        main(sys.argv[-1])
