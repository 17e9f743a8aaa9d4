"""The Open Inference Protocol (v2, HTTP/REST): JSON objects, data types and conversion to rows.

See ``specification/protocol/inference_rest.md`` of kserve/open-inference-protocol. The first
dimension of every tensor is the rows. One input is the rows themselves; several are the fields of
each row, so the columns of a table can be sent by name. No extension is implemented.
"""

import math
import uuid
from typing import Annotated, Any

import msgspec
import numpy as np

from vgd_kernel.features.serving.errors import DataError
from vgd_kernel.features.serving.rows import MAX_DEPTH, Outputs, Rows
from vgd_kernel.features.serving.versions import Tensor, Version

Parameters = dict[str, str | float | bool]

_PLATFORMS = {
    "onnx": "onnx_onnxv1",
    "sklearn": "sklearn_skops",
    "python": "python_function",
    "huggingface": "huggingface_encoder",
}
"""``<project>_<format>``, as the protocol asks."""


class RequestInput(msgspec.Struct):
    """An input tensor; its data is flat in row-major order, or nested."""

    name: str
    shape: Annotated[
        list[Annotated[int, msgspec.Meta(ge=1)]], msgspec.Meta(min_length=1, max_length=MAX_DEPTH)
    ]
    datatype: str
    data: list[Any]
    parameters: Parameters | None = None


class RequestOutput(msgspec.Struct):
    """An output that is asked for."""

    name: str
    parameters: Parameters | None = None


class InferenceRequest(msgspec.Struct):
    """Input tensors, and which outputs to return; all when none is named."""

    inputs: Annotated[list[RequestInput], msgspec.Meta(min_length=1)]
    id: str | None = None
    parameters: Parameters | None = None
    outputs: list[RequestOutput] | None = None


def metadata(version: Version, versions: list[Version]) -> dict[str, Any]:
    return {
        "name": version.name,
        "versions": [str(each.version) for each in versions],
        "platform": _PLATFORMS[version.recipe.kind],
        "inputs": version.signature.inputs,
        "outputs": version.signature.outputs,
    }


def rows_in(request: InferenceRequest, version: Version) -> Rows:
    """Return the rows of a request.

    Raises:
        DataError: A tensor is not what its shape and type say, or they differ in their rows.
    """
    arrays = {each.name: _array(each) for each in request.inputs}
    if len(arrays) != len(request.inputs) or len(set(map(len, arrays.values()))) > 1:
        raise DataError(
            f"Invalid inputs {[(each.name, each.shape) for each in request.inputs][:20]}; "
            "expected unique names and the same first dimension (number of rows) in each."
        )
    if len(arrays) == 1:
        rows: Rows = arrays.popitem()[1].tolist()
        return rows
    if len(version.signature.inputs) < 2:  # columns come as [n] or as [n, 1]
        arrays = {name: a[:, 0] if a.shape[1:] == (1,) else a for name, a in arrays.items()}
    columns = (array.tolist() for array in arrays.values())
    return [dict(zip(arrays, row, strict=True)) for row in zip(*columns, strict=True)]


def response(request: InferenceRequest, version: Version, outputs: Outputs) -> dict[str, Any]:
    """Return the inference response.

    Raises:
        DataError: An output is asked for that the model does not have.
    """
    names = [each.name for each in request.outputs or ()] or list(outputs)
    if unknown := [name for name in names if name not in outputs]:
        raise DataError(f"Unknown output {unknown[0]!r}; expected {', '.join(outputs)}.")
    declared = {each.name: each.datatype for each in version.signature.outputs}
    return {
        "model_name": version.name,
        "model_version": str(version.version),
        "id": uuid.uuid4().hex if request.id is None else request.id,
        "outputs": [_output(name, outputs[name], declared.get(name)) for name in names],
    }


def _array(tensor: RequestInput) -> Any:
    if tensor.datatype not in DTYPES:
        raise DataError(
            f"Unsupported datatype {tensor.datatype[:40]!r}; expected {', '.join(DTYPES)}."
        )
    array = array_of(tensor.data, Tensor(tensor.name, tensor.datatype, ()))
    if array.shape not in ((math.prod(tensor.shape),), tuple(tensor.shape)):
        raise DataError(
            f"The data for {tensor.name} has shape {list(array.shape)}; expected {tensor.shape}, "
            f"or a flat list of {math.prod(tensor.shape)} values."
        )
    return array.reshape(tensor.shape)


def _output(name: str, values: list[Any], datatype: str | None) -> dict[str, Any]:
    """Return an output tensor; nonnumeric values are sent as one string per row."""
    try:
        array = np.array(values)
    except ValueError:  # rows of different lengths
        array = np.array(None)
    if array.dtype.kind in "biuf":
        is_declared = datatype not in (None, "BYTES")
        datatype, shape = datatype if is_declared else datatype_of(array), array.shape
        data = array.ravel().tolist()
    else:
        datatype, shape = "BYTES", (len(values),)
        data = [v if isinstance(v, str) else msgspec.json.encode(v).decode() for v in values]
    return {"name": name, "datatype": datatype, "shape": shape, "data": data}


DTYPES: dict[str, Any] = {
    "BOOL": np.bool_,
    **{
        f"{sign}INT{bits}": f"{sign}int{bits}".lower()
        for sign in ("U", "")
        for bits in (8, 16, 32, 64)
    },
    **{f"FP{bits}": f"float{bits}" for bits in (16, 32, 64)},
    "BYTES": object,
}


def array_of(values: Any, tensor: Tensor) -> Any:
    """Return nested lists as an array of a tensor's type; nothing is rounded or wrapped around.

    Raises:
        DataError: They are uneven, or of another type.
    """
    dtype = np.dtype(DTYPES.get(tensor.datatype, object))
    try:
        if dtype.kind == "O":
            array = np.array(values, object)
            if all(isinstance(each, str) for each in array.flat):
                return array
        elif (exact := np.array(values)).dtype.kind in "biuf":
            with np.errstate(all="raise", under="ignore"):
                array = exact.astype(dtype)
            if dtype.kind == "f" or (array == exact).all():
                return array
    except ValueError, ArithmeticError:
        pass  # the same message as for a wrong type
    raise DataError(
        f"Got {str(values)[:80]} for {tensor.name}; expected values of type {tensor.datatype} in "
        "lists of equal length, with no missing values."
    )


def datatype_of(array: Any) -> str:
    """Return the protocol's name for the type of an array."""
    return next((name for name, dtype in DTYPES.items() if array.dtype == dtype), "BYTES")
