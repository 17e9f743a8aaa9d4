"""An sql node at work: in a run, and for the preview of its form."""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.documents.model import EmbeddingChoice
from vgd_kernel.features.sql.model import (
    AskModel,
    Connection,
    Database,
    Databases,
    Result,
    SqlError,
)
from vgd_kernel.features.sql.nodes._sql_batches import MOST_MESSAGES, Batches
from vgd_kernel.features.sql.nodes._sql_check import find_fault, register_writer
from vgd_kernel.features.sql.nodes._sql_models import SqlModels
from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.circuits import Circuits
from vgd_kernel.model.code_paths import quoted_paths
from vgd_kernel.model.confinement import SANDBOX_TYPE, TRUSTED, Policy, Sandboxes, policy_of
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.folders import absolute_file, folder_of
from vgd_kernel.model.node import FindService
from vgd_kernel.model.services import ConfigNodes
from vgd_kernel.model.type_names import builtin_type

if TYPE_CHECKING:
    from vgd_kernel.features.sql.nodes.sql import Sql

PREVIEW_ROWS = 20
PREVIEW_S = 10.0
PREVIEW_CHARACTERS = 200


def handler(node: Sql, ctx: Context) -> Receive:
    """Return the handler of a node."""

    async def complete(prompt: str) -> str:
        client = model_client(ctx, node.model)
        return (await client.ask(ctx, [{"role": "user", "content": prompt}])).text

    database = _located(node.database(), ctx.service)
    choice = ctx.shared(node.embeddings) if node.embeddings else EmbeddingChoice()
    models = SqlModels(ctx.service, choice, complete)
    connect = partial(_open, policy=policy_of(ctx, node.sandbox), service=ctx.service)
    connection = connect(database, models.ask)
    ctx.on_close(connection.close)
    circuits = Circuits(ctx) if database.engine == "server" else None
    has_failed = False
    is_checked = asyncio.Event()
    # a connection's thread inherits the directory, for files that a query names
    folder = folder_of(ctx.service).for_code(quoted_paths(f"{node.setup}\n{node.query}"))

    @folder.wrap
    async def check() -> None:
        nonlocal has_failed
        try:
            if cause := await find_fault(database, connect):
                has_failed = True
                ctx.status("red", "ring", "cannot open the database")
                ctx.report_fault(cause)
            else:
                ctx.report_ready()
        finally:
            is_checked.set()

    if circuits is None:  # a server may come up later
        register_writer(database, ctx)
        ctx.report_starting("checking its database")
        ctx.spawn(check())

    @folder.wrap
    async def transact(msgs: Sequence[Message]) -> list[Result]:
        nonlocal has_failed
        values = [msg["params"] if "params" in msg else msg.get("payload") for msg in msgs]
        if circuits is None:
            await is_checked.wait()
            results = await connection.run(node.query, values)
            if has_failed:
                has_failed = False
                ctx.status()
                ctx.report_ready()
            return results
        with circuits.attempt(database.address) as attempt:
            try:
                results = await connection.run(node.query, values)
            except SqlError as error:
                attempt.is_alive = error.code != "sql-unreachable"
                if not attempt.is_alive:
                    has_failed = True
                    ctx.status("red", "ring", "no connection")
                raise
        if has_failed:
            has_failed = False
            ctx.status()
        return results

    size = node.batch_size if node.transaction == "batch" else None
    batches = Batches(ctx, transact, size, node.wait_s)

    async def work(msg: Message) -> Message:
        is_alone = node.transaction == "message"
        result = (await transact([msg]))[0] if is_alone else await batches.join(msg)
        msg["payload"] = result.rows
        msg["sql"] = {"columns": result.columns, "count": result.count, "changed": result.changed}
        return msg

    at_once = {"message": 1, "batch": 2 * node.batch_size, "sequence": 2 * MOST_MESSAGES}
    return ctx.parallel(work, at_once=at_once[node.transaction])


async def shown_in_form(node: Sql, field: str, service: FindService) -> str:
    """Return the ``tables`` or the ``preview`` as JSON; nothing is changed and no chat model asked.

    Raises:
        FlowError: Says why there are none.
    """

    async def complete(prompt: str) -> str:
        return f"(the model's answer to: {prompt})"

    configs: dict[str, Any] = service(ConfigNodes)
    policy = _policy_of_draft(node, service)
    database = replace(
        _located(node.database(), service),
        read_only=True,
        is_preview=True,
        output="rows",
        max_rows=min(node.max_rows, PREVIEW_ROWS),
        timeout_s=min(node.timeout_s, PREVIEW_S),
    )
    note = ""
    is_allowed = not database.oversteps(policy)
    if database.file and is_allowed and not await asyncio.to_thread(Path(database.file).exists):
        note = f"{database.file} does not exist yet."
        database = replace(database, file="")
    choice = None if node.embeddings else EmbeddingChoice()
    if node.embeddings in configs and policy.allows_type("embedding model"):
        choice = configs[node.embeddings].choice()
    connection = _open(database, SqlModels(service, choice, complete).ask, policy, service)
    try:
        if field == "tables":
            return json.dumps({"tables": await connection.tables(), "note": note})
        [result] = await connection.run(node.query, [_sample(node.sample)])
    except MessageError as error:
        seen = str(error).rpartition(" Values come from")[0] or str(error)
        raise FlowError(f"{seen} Enter values for the preview, as JSON.") from None
    finally:
        await connection.close()
    rows = [list(map(_cell, row.values())) for row in result.rows]
    return json.dumps({"columns": result.columns, "rows": rows, "isCut": result.is_cut})


def _policy_of_draft(node: Sql, service: FindService) -> Policy:
    policy = TRUSTED
    with contextlib.suppress(KeyError):  # the platform confines nothing here
        policy = service(Policy)
    for id, config in service(ConfigNodes).items():
        if builtin_type(config) == SANDBOX_TYPE and (config.scope == "flow" or id == node.sandbox):
            policy = policy.stricter(config.policy())
    return policy


def _located(database: Database, service: FindService) -> Database:
    """Return a database with the absolute path of its file."""
    if not database.file:
        return database
    return replace(database, file=str(absolute_file(service, database.file)))


def _open(database: Database, ask: AskModel, policy: Policy, service: FindService) -> Connection:
    databases: Databases = service(Databases)
    needs_worker = policy.confined and database.engine != "server"
    return databases.open(database, ask, policy, service(Sandboxes) if needs_worker else None)


def _sample(text: str) -> Any:
    try:
        return json.loads(text) if text.strip() else {}
    except (ValueError, RecursionError) as error:
        raise MessageError(f"the values are not JSON ({error}).") from None


def _cell(value: Any) -> list[str]:
    """Return the text of a value, and its kind for the style."""
    if value is None:
        return ["NULL", "null"]
    if isinstance(value, bytes):
        return [f"{len(value):,} bytes", "null"]
    text = str(value)
    short = text if len(text) <= PREVIEW_CHARACTERS else f"{text[:PREVIEW_CHARACTERS]}…"
    return [short, "number" if isinstance(value, (int, float)) else "text"]


__all__ = ("handler", "shown_in_form")
