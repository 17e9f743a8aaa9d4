"""Predicts the parts of a table on Dask workers, each of which loads one version once."""

import asyncio
import pickle
import threading
from dataclasses import replace
from functools import partial
from typing import Any

from vgd_kernel.features.serving.batching import Capacity
from vgd_kernel.features.serving.errors import DataError
from vgd_kernel.features.serving.loading import Loaded, load
from vgd_kernel.features.serving.predictor import Predictor
from vgd_kernel.features.serving.replicas import Replica, ThreadReplica
from vgd_kernel.features.serving.table_step import TableOptions, TableStep, numeric_inputs
from vgd_kernel.features.serving.versions import Traffic, Version
from vgd_kernel.features.tables.steps.planning import PartFunction

_predicting = threading.Lock()
"""A model need not be safe for the threads of a worker."""


def part_function(version: Version, content: bytes, options: TableOptions) -> PartFunction:
    """Return the function that adds a version's predictions to a table."""
    function = _Prediction(version, content, replace(options, version=version.version))
    return PartFunction(partial(_checked, function), pickle.dumps(function))


def _checked(function: _Prediction, table: Any) -> Any:
    if names := numeric_inputs(table, function.options.input_column):
        raise DataError(f'Column "{names[0]}" has numbers as text, which may need converting.')
    return function(table)


class _Prediction:
    """A pickled function of a table, and the `Catalog` of its only version."""

    def __init__(self, version: Version, content: bytes, options: TableOptions) -> None:
        self._version, self._content, self.options = version, content, options
        self._loaded: Loaded | None = None

    def traffic(self, name: str) -> Traffic:
        return {self._version.version: 1.0}

    def version(self, name: str, number: int) -> Version:
        return self._version

    def __call__(self, table: Any) -> Any:
        with _predicting:
            return asyncio.run(self._predict(table))

    async def _predict(self, table: Any) -> Any:
        model = Predictor(self._version.name, self, self._start, Capacity())
        try:
            return (await TableStep(None, model, self.options, table).run()).prediction
        finally:
            await model.close()

    async def _start(self, version: Version) -> Replica:
        if self._loaded is None:
            self._loaded = load(self._content, version.recipe, version.signature.features)
        return ThreadReplica(self._loaded)
