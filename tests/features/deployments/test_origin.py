"""The source and folder of a revision."""

from pathlib import PurePosixPath as P

import pytest

from vgd_kernel.features.deployments.origin import Origin

ROOT = P("/project")
SALES = Origin("sales/a.flow.json", "sales")


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("sales", "2026/sales", Origin("2026/sales/a.flow.json", "2026/sales", ("sales",))),
        ("sales/a.flow.json", "sales/b.flow.json", Origin("sales/b.flow.json", "sales")),
        ("sales/a.flow.json", "a.flow.json", Origin("a.flow.json", "sales")),
        ("sales", "/mnt/sales", Origin("/mnt/sales/a.flow.json", "/mnt/sales", ("sales",))),
        ("sale", "other", SALES),
        ("sales/t.csv", "t.csv", SALES),
    ],
)
def test_an_origin_follows_a_move(old, new, expected):
    moved = SALES.moved(ROOT / old, ROOT / new, ROOT)
    assert moved == expected
    assert Origin.from_json(moved.to_json()) == moved
