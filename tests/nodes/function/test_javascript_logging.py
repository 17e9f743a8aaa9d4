"""The text that a function's values get in the log."""

from patience import PATIENCE_S

from vgd_kernel import Flow


def test_only_values_that_json_cannot_express_are_inspected():
    flow = Flow()
    flow.inject(once=True).function("node.warn({a: 1}); node.warn({a: msg.a}); node.log([NaN])")
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert [line.text for line in run.logs()] == ['{"a":1}', "{ a: undefined }", "[ NaN ]"]


def test_long_text_is_logged_whole():
    flow = Flow()
    flow.inject(once=True).function("try { node.warn('x'.repeat(3000)) } catch (error) {}")
    with flow.run() as run:
        assert run.wait(PATIENCE_S)
        assert [line.text for line in run.logs()] == ["x" * 3000]
