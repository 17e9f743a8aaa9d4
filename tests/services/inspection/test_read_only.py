"""Which questions of a canvas are open to viewers."""

from vgd_kernel.services.inspection import read_only_questions


def test_a_viewer_may_ask_only_the_questions_that_change_nothing():
    assert read_only_questions() == {
        "calls.letters", "calls.recent", "context.list", "context.read", "data.bundle",
        "data.cells", "data.column", "data.display", "data.get", "data.node", "data.rows",
        "data.sum", "data.table", "data.text", "debug.state",
        "graph.history", "graph.state", "graph.threads", "node.read", "peek.pin",
        "person.questions", "record.at", "record.state", "record.steps", "record.text",
        "run.metrics", "run.seen", "trace.find", "trace.spans", "value.bundle", "value.get",
        "value.text",
    }  # fmt: skip
