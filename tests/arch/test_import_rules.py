"""The check of imports that `make check` runs finds each kind of violation."""

import pytest
from import_rules import TABLE_NODES, helpers_from_nodes, misspelled_parts, problems

from vgd_kernel.feature import Feature

DECLARED = {
    "low": Feature(exports=("model",)),
    "high": Feature(requires=("low",)),
    "jobs": Feature(requires=("low",)),
}


def check(*imports):
    def module(name):
        return name if name.startswith("vgd_server") else f"vgd_kernel.{name}"

    pairs = {tuple(map(module, pair.split(" > "))) for pair in imports}
    return list(problems(pairs, pairs, DECLARED))


def test_a_feature_imports_the_core_and_what_a_required_feature_exports():
    allowed = "features.high.a > features.low.model", "features.high.a > services.x"
    assert check(*allowed, "features.high.cli.command > app") == []
    assert check("features.low.extension > vgd_server.hooks") == []


@pytest.mark.parametrize(
    ("imports", "problem"),
    [
        (["services.x > features.low.model"], "the core imports no feature"),
        (["vgd_server.app > features.low.model"], "the core imports no feature"),
        (["testing.replay > features.low.model"], "the core imports no feature"),
        (["cli.serve > operator.spec"], "that path is for users"),
        (["features.jobs.a > features.low.model"], "the product imports no optional feature"),
        (["features.low.server > vgd_server.base"], "what needs Tornado"),
        (["features.low.cli > features.low.extension"], "what needs Tornado"),
        (["features.low.routes > vgd_server.app"], "does not offer that"),
        (["features.low.a > features.high.a"], '"low" does not require "high"'),
        (["features.high.a > features.low.inner"], '"low" does not export "inner"'),
        (["features.high.a > app"], "only a feature's cli"),
        (["features.tables.nodes.a > features.tables.nodes.b"], "imports no other"),
        (["engine.a > engine.b", "engine.b > engine.a"], "import cycle"),
        (["services.x.a > services.y.a", "services.y.b > services.x.b"], "import cycle"),
    ],
)
def test_a_violation_is_reported(imports, problem):
    (reported,) = check(*imports)
    assert problem in reported


def test_a_misspelled_part_is_reported_unless_something_imports_it(tmp_path):
    for name in ("run_service", "node/__init__", "notebook/flow_method", "routes", "clients"):
        file = tmp_path / f"a/{name}.py"
        file.parent.mkdir(exist_ok=True)
        file.touch()
    assert misspelled_parts(tmp_path, {"vgd_kernel.features.a.clients"}) == [
        "vgd_kernel.features.a.run_service is never loaded: rename it to run_services.py",
        "vgd_kernel.features.a.node is never loaded: rename it to nodes",
        "vgd_kernel.features.a.notebook.flow_method is never loaded: rename it to flow_methods.py",
    ]


@pytest.mark.parametrize(
    ("statement", "is_reported"),
    [
        ("from {}.select_columns import Rename, SelectColumns", False),
        ("from {}.group_rows import GroupRows, groups_in_order", True),
        ("def later(): from {}.plot import MIME", True),
        ("from {} import plot", True),
        ("import {}.plot", True),
    ],
)
def test_a_table_node_is_not_imported_for_a_helper(tmp_path, statement, is_reported):
    (tmp_path / "a.py").write_text(statement.format(TABLE_NODES), "utf-8")
    assert bool(helpers_from_nodes(tmp_path)) == is_reported
