"""The data types of the Open Inference Protocol, and values as arrays of them."""

from __future__ import annotations

from typing import Any

import numpy as np

from vgd_kernel.features.serving.errors import DataError
from vgd_kernel.features.serving.versions import Tensor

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
    except (ValueError, ArithmeticError):
        pass  # the same message as for a wrong type
    raise DataError(
        f"Got {str(values)[:80]} for {tensor.name}; expected values of type {tensor.datatype} in "
        "lists of equal length, with no missing values."
    )


def datatype_of(array: Any) -> str:
    """Return the protocol's name for the type of an array."""
    return next((name for name, dtype in DTYPES.items() if array.dtype == dtype), "BYTES")
