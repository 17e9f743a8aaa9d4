"""What an executed notebook keeps of large outputs."""

from vgd_kernel.features.jobs.running.notebook_client import MAX_PRINTED, OutputBudget
from vgd_kernel.features.jobs.running.results import RESULT_TYPE

CHART = {"data": {"image/png": "x" * 30_000_000}}


def test_each_cell_may_print_up_to_the_limit():
    budget, text = OutputBudget(), {"name": "stdout", "text": "x" * MAX_PRINTED}
    for _ in range(2):
        budget.next_cell()
        assert budget.admit("stream", text) == (text, "")
        assert "truncated" in budget.admit("stream", text)[1]
        assert budget.admit("stream", text) == (None, "")


def test_beyond_the_limit_of_the_notebook_each_cell_says_so_once_and_results_stay():
    budget = OutputBudget()
    answers = [budget.admit("display_data", CHART) for _ in range(5)]
    assert [content is not None for content, _ in answers] == [True] * 3 + [False] * 2
    assert [bool(notice) for _, notice in answers] == [False] * 3 + [True, False]
    budget.next_cell()
    assert "100 MB" in budget.admit("display_data", CHART)[1]
    result = {"data": {RESULT_TYPE: {"name": "n", "value": 1}}}
    assert budget.admit("display_data", result) == (result, "")
