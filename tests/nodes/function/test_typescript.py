"""TypeScript in function nodes."""

from __future__ import annotations

import pytest

from vgd_kernel.model.errors import FlowInvalidError
from vgd_kernel.nodes.function.function import Function
from vgd_kernel.testing import run_node
from vgd_kernel.testing.engines import engines

pytestmark = pytest.mark.asyncio

TYPES = """interface Reading {
  celsius: number;
}
enum Level { Low = 1, High }
"""
IN_NODEJS = [{"var": "path", "module": "path"}]


def typescript(func, **fields):
    return Function(language="typescript", func=func, **fields)


@pytest.mark.integration
@pytest.mark.parametrize("libs", [[], IN_NODEJS])
async def test_types_are_removed_and_enums_work(libs):
    code = f"""{TYPES}const first = <T,>(items: T[]): T => items[0]!;
const reading = await Promise.resolve(first(msg.payload as Reading[]));
return {{ payload: Level[reading.celsius > 30 ? Level.High : Level.Low] }} satisfies object;"""
    outcome = await run_node(typescript(code, libs=libs), [{"payload": [{"celsius": 31}]}])
    assert ([msg["payload"] for msg in outcome.outputs[0]], outcome.errors) == (["High"], [])


@pytest.mark.integration
@pytest.mark.parametrize("libs", [[], IN_NODEJS])
@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("msg.payload = msg.no.such as number;", "TypeError: Cannot read properties of undefined"),
        ("await null; unknown();", "ReferenceError: unknown is not defined"),
        ("JSON.parse('{' as string);", "SyntaxError: "),
    ],
)
async def test_an_error_names_the_line_that_the_author_wrote(libs, line, error):
    outcome = await run_node(typescript(f"{TYPES}{line}\nreturn msg;", libs=libs), [{}])
    (text,) = outcome.errors
    assert text.startswith(error)
    assert text.endswith(" (line 5)")


async def test_the_codes_for_start_and_stop_count_their_own_lines(caplog):
    fails = "const n: number = 1;\nthrow new Error('no');"
    node = typescript(f"{TYPES}return msg;", initialize=fails, finalize=f"\n{fails}")
    outcome = await run_node(node, [])
    assert "Error: no (line 2 of On start)" in caplog.text
    assert outcome.errors == ["Error: no (line 3 of On stop)"]


@pytest.mark.parametrize("line", ["let a: = 1;", "let a: number; let a;", "export const a = 1;"])
async def test_a_syntax_error_is_a_finding_with_its_line(line):
    node = typescript("return msg as object;", initialize=f"{TYPES}{line}")
    ((field, error),) = node.examine(engines().__getitem__)
    assert (field, str(error)[:19]) == ("initialize", "line 5: SyntaxError")
    with pytest.raises(FlowInvalidError, match="line 5: SyntaxError"):
        await run_node(node, [])


async def test_checking_the_syntax_runs_nothing():
    node = Function(func="}); throw new Error('it ran'); (function () {")
    assert list(node.examine(engines().__getitem__)) == []
