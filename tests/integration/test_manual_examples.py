"""The examples of the reference, run as a reader would run them."""

import pytest
from docs import notebooks
from manual_examples import has_examples, run_examples


@pytest.mark.exhaustive
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "page", list(filter(has_examples, notebooks.topics())), ids=lambda page: page.stem
)
def test_the_examples_of_a_page_run(page, tmp_path):
    done = run_examples(page, tmp_path)
    assert done.returncode == 0, done.stdout[-5000:]


@pytest.mark.parametrize(
    "block",
    ["```python\nassert 1 + 1 == 3\n```", "```bash\nfalse\ntrue\n```"],
    ids=["python", "bash"],
)
def test_a_wrong_example_fails(block, tmp_path):
    page = tmp_path / "wrong.md"
    page.write_text(f"# Wrong\n\n{block}\n")
    assert run_examples(page, tmp_path).returncode == 1
