"""The steps after *split* never lose a part in silence."""

from pathlib import Path

import pytest

from vgd_kernel import Flow, col, msg
from vgd_kernel.model.errors import RunFailedError

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def months(flow):
    names = [f"month{n}.csv" for n in (1, 2, 3)]
    for n, name in enumerate(names, 1):
        Path(name).write_text(f"month,amount\n{n},{n * 10}\n{n},5\n")
    each = flow.inject(names).split().change(filename=msg.payload).read_table()
    return each.group_rows("month", amount=col("amount").sum())


def skips_two(msg):
    return None if msg["payload"] == 2 else {**msg, "payload": {"n": msg["payload"]}}


@pytest.mark.starts("python")
def test_append_tables_gathers_a_sequence(is_streamed):
    months(flow := Flow()).append_tables().write_table("all.csv")
    assert flow.run(wait=True).logs() == []
    assert Path("all.csv").read_text().split() == ["month,amount", "1,15", "2,25", "3,35"]


@pytest.mark.starts("python")
def test_a_step_does_not_replace_the_same_file_twice(is_streamed):
    months(flow := Flow()).write_table("all.csv")
    with pytest.raises(RunFailedError, match=r'already written all\.csv.*"for each".*append=True'):
        flow.run(wait=True)


def test_messages_from_code_may_replace_a_file_again():
    flow = Flow()
    step = flow.write_table("out.csv")
    with flow.run() as run:
        for n in (1, 2):
            run.send(step, [{"n": n}])
        run.wait()
        assert run.logs() == []
    assert Path("out.csv").read_text().split() == ["n", "2"]


@pytest.mark.parametrize("gather", ["join", "append_tables"])
def test_a_sequence_that_lacks_a_part_fails_the_batch(gather):
    flow = Flow()
    getattr(flow.inject([1, 2, 3]).split().python(skips_two), gather)().write_table("out.csv")
    with pytest.raises(RunFailedError, match=r'1 of the 3 parts of a sequence.*"for each"'):
        flow.run(wait=True)


def test_a_flow_of_node_reds_nodes_may_leave_a_sequence_incomplete():
    flow = Flow()
    flow.inject([1, 2, 3]).split().switch(msg.payload != 2)[0].join().debug()
    assert flow.run(wait=True).values() == []
