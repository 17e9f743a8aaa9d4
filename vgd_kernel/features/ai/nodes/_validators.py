"""Runs the validators that a structured output node carries, where a python node's code would."""

import asyncio
import json
from collections.abc import Mapping, Sequence
from importlib import import_module
from typing import Any, NamedTuple

from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.nodes.function._python_node import PythonCodeNode
from vgd_kernel.system.json_schema import schema_validator

BATCH_SIZE = 500
"""The answers in one call, because a sandbox limits the time of each."""

_HANDLE = """
from vgd_kernel.toolkit.llm.class_validators import table_function as _table_function

_validate_all = _table_function(globals())

def handle(table):
    return _validate_all(table)
"""


class Validated(NamedTuple):
    """An answer after validation, or the reason why it was rejected."""

    value: Any
    error: str


class Validators:
    """The validators of a running node."""

    def __init__(self, ctx: Context, node: PythonCodeNode, schema: Mapping[str, Any]) -> None:
        complete = node.model_copy(update={"code": f"{node.code}\n{_HANDLE}"})
        self._call = complete._table_call(ctx, "thread", {})
        self._schema = schema
        self._is_loaded = False

    async def load(self) -> None:
        """Raise `VgdError` if the code cannot run, so that no answer is paid for in vain."""
        if not self._is_loaded:
            await asyncio.to_thread(import_module, "pandas")
            await self._validate_batch([])
            self._is_loaded = True

    async def validate(self, answers: Sequence[str]) -> list[Validated]:
        """Validate a model's answers, each of which has an object that matches the schema.

        Raises:
            VgdError: A validator has raised an unexpected error, or the sandbox has stopped it.
        """
        await self.load()
        results = []
        for start in range(0, len(answers), BATCH_SIZE):
            results += await self._validate_batch(answers[start : start + BATCH_SIZE])
        return results

    async def _validate_batch(self, answers: Sequence[str]) -> list[Validated]:
        import pandas as pd

        reader = schema_validator(self._schema)
        objects = [reader.without_nulls(reader.read(text)) for text in answers]
        try:
            table = await self._call(pd.DataFrame({"answer": list(map(json.dumps, objects))}))
        except VgdError:
            raise
        except Exception as error:  # the user's code
            raise FlowError(
                f"A validator failed with {type(error).__name__}: {error}. Fix it, or raise "
                "ValueError to reject an answer."
            ) from error
        return [
            # a property that was added to the schema is unknown to the class
            Validated(None, error) if error else Validated(original | json.loads(value), "")
            for original, value, error in zip(objects, table["value"], table["error"], strict=True)
        ]
