"""What is far too long is known for little."""

import pytest

from vgd_kernel.services.contexts.encoding import encode
from vgd_kernel.services.contexts.persistence import exceeds, rough_size

LONG = {
    "a text": "x" * 2_000_000,
    "rows": [{"t": n, "value": n / 7} for n in range(100_000)],
    "by key": {f"sensor{n}": [n, n + 1.5] for n in range(100_000)},
    "deep": {"a": {"b": {"c": [[1.5] * 1000] * 200}}},
}


@pytest.mark.parametrize("value", LONG.values(), ids=LONG)
def test_a_long_value_is_known_before_all_is_encoded(value):
    encoded = []

    def note(part):
        encoded.append(len(encode(part)))
        return encode(part)

    size = len(encode(value))
    assert size / 3 < rough_size(value) < size * 3
    assert exceeds(value, 100_000, note)
    assert sum(encoded) < 300_000


def test_a_few_long_parts_make_no_value_too_long():
    value = {str(n): "x" * (1000 if n < 64 else 1) for n in range(10_000)}
    assert rough_size(value) > 1_000_000
    assert not exceeds(value, 200_000, encode)
