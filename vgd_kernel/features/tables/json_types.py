"""Chooses the type in which a column of JSON documents is stored.

It is the type of the values, such as a struct, as long as one type holds all documents. An absent
key is null there, and later documents may widen it. Otherwise, the column holds JSON text.
"""

import json
from collections.abc import Callable, Iterable, Sequence
from functools import reduce
from itertools import islice
from typing import Any, NamedTuple

import pyarrow as pa

from vgd_kernel.features.tables.formats.widening import wider_type
from vgd_kernel.features.tables.json_columns import Texts, as_texts, exact_decoder

BECAME_TEXT = (
    'Column "{}" was stored as {}, which the new documents do not fit. It now holds JSON text, '
    "also in the earlier rows."
)
TEXT_TYPES = (pa.string(), pa.large_string())

SAMPLE_ROWS = 100
"""The first stored values of a text column show whether it holds strings or JSON text."""

_MOST_CELLS = 200_000_000  # each key takes 8 bytes in each row, even where it is absent
_CHECKED_ROWS = 1000
_WITHOUT_NULLS = exact_decoder(lambda pairs: {key: x for key, x in pairs if x is not None})


class Fit(NamedTuple):
    """How to add documents to a stored column.

    Attributes:
        array: The documents in the type that the column needs, or None for JSON text.
        converts: The stored values have to become JSON text too.
    """

    array: Any
    converts: bool = False


def fit_column(texts: Texts, kinds: Sequence[Any], stored: Callable[[], Iterable[Any]]) -> Fit:
    """Fit documents to a column with Arrow types ``kinds``; ``stored`` reads its values."""
    if kinds and all(kind in TEXT_TYPES for kind in kinds):
        return _fit_text_column(texts, list(islice(stored(), SAMPLE_ROWS)))
    array = typed_array(texts, kinds)
    if array is None:
        return Fit(None, converts=bool(kinds))
    floats = str(array.type).count("double")
    may_round = any("int" in str(kind) and str(kind).count("double") < floats for kind in kinds)
    if may_round and typed_array(as_texts(list(stored())), [array.type]) is None:
        return Fit(None, converts=True)
    return Fit(array)


def _fit_text_column(texts: Texts, sample: Sequence[Any]) -> Fit:
    forms = set(map(_parsed_type, sample))
    array = typed_array(texts, [pa.string()])
    if array is None:
        return Fit(None, converts=None in forms and forms.isdisjoint((dict, list)))
    # strings may look like JSON, as when an application encodes its documents twice
    are_alike = forms == set(map(_parsed_type, array.drop_null().to_pylist()))
    return Fit(array if not forms or None in forms or are_alike else None)


def _parsed_type(text: Any) -> type | None:
    """Return the type of the value that a text is in JSON, or None if it is not JSON."""
    try:
        return type(json.loads(text))
    except TypeError, ValueError:
        return None


def typed_array(texts: Texts, kinds: Sequence[Any] = ()) -> Any:
    """Return documents in an Arrow type that includes ``kinds``; None if a value would change."""
    values = [text and json.loads(text) for text in texts]
    try:
        kind = reduce(wider_type, [*kinds, pa.infer_type(values)])
        if str(kind).count(":") * len(values) > _MOST_CELLS:
            return None
        array = pa.array(values, kind)
    except pa.ArrowException, OverflowError, TypeError, ValueError:
        return None
    for start in range(0, len(texts), _CHECKED_ROWS):
        part = slice(start, start + _CHECKED_ROWS)
        if not all(map(_has_same_values, texts[part], as_texts(array[part].to_pylist()))):
            return None
    return array


def _has_same_values(first: str | None, second: str | None) -> bool:
    if first == second:
        return True
    return bool(_WITHOUT_NULLS.decode(first or "null") == _WITHOUT_NULLS.decode(second or "null"))
