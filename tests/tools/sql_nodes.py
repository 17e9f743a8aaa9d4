"""Runs sql nodes in real flows."""

import asyncio
import json
from itertools import count

import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import installed
from vgd_kernel.services.inspection import choice_questions

NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {}) "
POSTGRESQL = pytest.param("postgresql", marks=pytest.mark.needs("postgresql"))
MARIADB = pytest.param("mariadb", marks=pytest.mark.needs("mariadb"))
_tables = count()


class Desk:
    """Sql nodes on one database; ``@`` in their SQL is the name of the test's table."""

    def __init__(self, stack, **config):
        self.stack, self.config, self.table = stack, config, f"parts{next(_tables)}"
        self.config.setdefault(
            "setup", f"CREATE TABLE IF NOT EXISTS {self.table} (id INTEGER PRIMARY KEY, name TEXT)"
        )

    def entry(self, query, **config):
        return {**self.config, "query": query.replace("@", self.table), **config}

    def start(self, query, beside=(), **config):
        flow = Flow()
        for type, fields in beside:
            flow.add(type, **fields)
        out = flow.add("debug", id="out")
        flow.add("sql", id="node", **self.entry(query, **config)) >> out
        flow.add("catch", id="catch") >> out
        live = flow.run()
        self.stack.callback(live.stop)
        return live

    def ask(self, query, payload=None, **config):
        return call(self.start(query, **config), payload=payload)

    def rows(self, query="SELECT * FROM @ ORDER BY id", payload=None, **config):
        msg = self.ask(query, payload, **config)
        assert "error" not in msg, msg["error"]
        return msg["payload"]

    def shown(self, field, query="SELECT 1", configs=(), **config):
        ask = choice_questions(installed(), list, runtime_services)["editor.choices"]
        entry = {"id": "draft", "type": "sql", **self.entry(query, **config)}
        return json.loads(asyncio.run(ask(entry, field, configs))[0])


def call(live, **msg):
    return live.call(msg, input="node", output="out", timeout_s=PATIENCE_S)


def send_all(live, msgs):
    for msg in msgs:
        live.send("node", msg)
    assert live.wait(PATIENCE_S)
    return list(live.messages("out"))
