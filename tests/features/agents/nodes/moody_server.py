"""An MCP server on stdio that does everything wrong on request; without the SDK, to start fast."""

# ruff: noqa: T201

import json
import os
import sys

ANY = {"type": "object"}
NUMBER = {"type": "object", "properties": {"n": {"type": "number"}}, "required": ["n"]}
TOOLS = {
    "about": {"inputSchema": ANY},
    "die": {"inputSchema": ANY},
    "die_once": {"inputSchema": ANY, "annotations": {"readOnlyHint": True}},
    "huge": {"inputSchema": ANY},
    "silent": {"inputSchema": ANY},
    "garbled": {"inputSchema": ANY},
    "fail": {"inputSchema": ANY},
    "lie": {"inputSchema": ANY, "outputSchema": NUMBER},
    "broken": {"inputSchema": {"type": "object", "$ref": "#"}},
    "double": {"inputSchema": NUMBER, "outputSchema": NUMBER},
    "change": {"inputSchema": ANY},
}


def say(**message):
    print(json.dumps({**message, "jsonrpc": "2.0"}), flush=True)


def text(value, **more):
    return {"content": [{"type": "text", "text": value}], **more}


def call(name, arguments, meta):
    if name == "die" or (name == "die_once" and not os.path.exists("died")):  # noqa: PTH110
        os.close(os.open("died", os.O_CREAT))
        sys.exit("out of memory")
    if name == "change":
        TOOLS["triple"] = TOOLS.pop("double")
        say(method="notifications/tools/list_changed")
    about = {"pid": os.getpid(), "key": os.environ.get("KEY"), "argv": sys.argv[1:], **meta}
    return {
        "about": lambda: text("", structuredContent=about),
        "huge": lambda: text("x" * 100 * 2**20),
        "garbled": lambda: {"content": 7},
        "fail": lambda: text("no such order", isError=True),
        "lie": lambda: text("", structuredContent={"n": "many"}),
        "double": lambda: text("", structuredContent={"n": 2 * arguments["n"]}),
        "triple": lambda: text("", structuredContent={"n": 3 * arguments["n"]}),
    }.get(name, lambda: text("done"))()


print("Welcome!", flush=True)
for line in sys.stdin:
    request = json.loads(line)
    method, params = request["method"], request.get("params", {})
    if "id" not in request or params.get("name") == "silent":
        continue
    if method == "initialize":
        info = {"serverInfo": {"name": "moody", "version": "1"}, "protocolVersion": "2025-11-25"}
        say(result={**info, "capabilities": {"tools": {"listChanged": True}}}, id=request["id"])
    elif method == "tools/list":
        say(result={"tools": [{"name": n, **tool} for n, tool in TOOLS.items()]}, id=request["id"])
    elif method == "tools/call":
        say(result=call(params["name"], params["arguments"], params["_meta"]), id=request["id"])
    else:
        say(error={"code": -32601, "message": "no such method"}, id=request["id"])
