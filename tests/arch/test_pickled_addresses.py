"""What is pickled to Dask workers keeps the address at which earlier releases define it."""

import importlib
import pickle

import cloudpickle
import pytest

ADDRESSES = {
    "app": "deliver_here",
    "model.error_value": "ErrorValue",
    "model.function_node": "_Work",
    "model.javascript_kinds": "BigInt FunctionValue Lent ObjectValue SymbolValue",
    "model.message": "_Undefined",
    "model.network": "HttpRequest",
    "nodes.function._python_work": "PythonWork",
    "services.heavy.pickling": "NoArrowError Packed",
    "services.heavy.task": "perform_task",
    "services.heavy.work": "_Left",
    "services.schedule.running.on_worker": "Delivery Order",
    "services.serving.dask_replicas": "_Batch _answer _unload",
    "services.serving.errors": "BusyError DataError TooLargeError UnknownModelError",
    "services.serving.versions": "Recipe Signature Tensor Version",
}


@pytest.mark.parametrize("path", ADDRESSES)
def test_tasks_and_their_values_are_pickled_by_their_old_address(path):
    module = f"vgd_kernel.{path}"
    for name in ADDRESSES[path].split():
        value = getattr(importlib.import_module(module), name)
        pickled = cloudpickle.dumps(value, protocol=0)
        assert pickled.startswith(f"c{module}\n{name}\n".encode())
        assert pickle.loads(pickled) is value
