"""Values that stay in plain text, because neither their names nor their formats suggest secrets."""

import json
import re

from nbformat.v4 import new_code_cell, new_notebook

from vgd_kernel.model.registry import installed

PLAIN = "pl41n0"


def plain(name):
    """Return a value that tells where it was typed."""
    return PLAIN + re.sub(r"\W", "_", name)


def plain_flow(host):
    """Return a flow that sends such values to a server's ``/echo``, and shows and logs them."""
    row = {"keyType": "other", "keyValue": "Tenant", "valueType": "other"}
    rules = [
        {"t": "set", "p": "headers", "pt": "msg", "tot": "json",
         "to": json.dumps({"Badge": plain("JSON"), "Accept": "text/csv"})},
        {"t": "set", "p": "headers.Gate", "pt": "msg", "to": plain("rule"), "tot": "str"},
    ]  # fmt: skip
    code = f'msg.headers["Door"] = "{plain("code")}";\nnode.warn(msg.headers.Door);\nreturn msg;'
    site = {"name": "SITE", "type": "str", "value": f"http://{host}/?sid={plain('variable')}"}
    nodes = [
        {"id": "in", "type": "inject", "once": True, "onceDelay": 0, "props": []},
        {"id": "headers", "type": "change", "rules": rules},
        {"id": "code", "type": "function", "func": code, "outputs": 1},
        {"id": "query", "type": "http request", "method": "GET", "ret": "txt",
         "url": f"http://{host}/echo?who={plain('query')}&page=2",
         "headers": [row | {"valueValue": plain("header")}]},
        {"id": "out", "type": "debug", "name": "out", "complete": "true", "console": True},
    ]  # fmt: skip
    following = [[[node["id"]]] for node in nodes[1:]] + [[]]
    return [
        {"id": "tab", "type": "tab", "env": [site]},
        *(node | {"z": "tab", "wires": to} for node, to in zip(nodes, following, strict=True)),
    ]


def notebook_with_values():
    """Return a notebook that prints the headers in its code."""
    code = f'headers = {{\n    "Badge": "{plain("cell")}",\n}}\nprint(*headers.values())'
    metadata = {"kernelspec": {"name": "python3", "display_name": "Python", "language": "python"}}
    return json.dumps(new_notebook(cells=[new_code_cell(code)], metadata=metadata)).encode()


def typed_everywhere():
    """Return a node of each type, with a value and a URL in each text field, and headers."""
    entries = []
    for type, node_class in installed().classes.items():
        entry = {"id": f"n{len(entries)}", "type": type, "wires": []}
        fields = {field.alias or name: field for name, field in node_class.model_fields.items()}
        texts = [name for name, field in fields.items() if field.annotation is str]
        for name in {*texts, "name", "info"} - {*entry, "z", "g"}:
            value = plain(f"{type} {name}")
            entry[name] = f"{value} https://plant.example/a?who={value}"
        if "headers" in fields:
            value = plain(f"{type} header")
            row = {
                "keyType": "other",
                "keyValue": "Gate",
                "valueType": "other",
                "valueValue": value,
            }
            is_list = str(fields["headers"].annotation).startswith("list")
            entry["headers"] = [row] if is_list else {"Gate": value}
        if type in ("job", "notebook"):
            entry["parameters"] = [{"p": "db_password", "v": plain(type), "vt": "str"}]
        entries.append(entry)
    return entries
