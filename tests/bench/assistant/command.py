"""Gives each task to the model in the settings, and runs the accepted flow in the sandbox."""

from __future__ import annotations

import tempfile
from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

from figures import Measure, Row
from patience import PATIENCE_S

from assistant.tasks import FILES, TASKS, Task
from vgd_kernel import Flow
from vgd_kernel.features.ai.chat_models import ModelError
from vgd_kernel.features.assistants.notebook.models import available_models
from vgd_kernel.model.errors import FlowError

SANDBOX = {"id": "sandbox", "type": "sandbox", "read": "{folder}", "least_level": "kernel"}
WRONG_ANSWERS = {"no-json", "cut", "circling", "context", "refused"}
"""Errors that count against the model. Any other, such as a wrong key, ends the measurement."""


def flow_of(task: Task, folder: Path) -> Flow:
    """Return the flow that a task starts with, in a folder with its files."""
    for name, text in FILES.items():
        (folder / name).write_text(text, "utf-8")
    flow = Flow("task")
    nodes = [flow.add(n["type"], **{k: n[k] for k in n if k != "type"}) for n in task.chain]
    for source, target in pairwise(nodes):
        flow.connect(source, target)
    flow.save(folder / "task.flow.json")
    return flow


def mistake(flow: Flow, task: Task) -> str:
    """Run a flow on the task's input, and return what is wrong with its output, if anything."""
    with flow.run(strict=True, keep_data=True) as run:
        for payload in task.inputs:
            run.send("source", {"payload": payload})
        if not run.wait(PATIENCE_S):
            return "it did not finish"
        if errors := [line.text for line in run.logs() if line.level == "error"]:
            return errors[0]
        outputs, expected = run.values(), task.expected
    if not task.inputs:
        outputs, expected = ([_rows(each, task) for each in side] for side in (outputs, expected))
    is_plain = not any(hasattr(each, "shape") and each.shape for each in outputs)
    return "" if is_plain and outputs == expected else f"it sent {outputs!r:.200}"


def _rows(table, task: Task):
    import pandas as pd

    try:
        rows = [sorted(row.items()) for row in pd.DataFrame(table).to_dict("records")]
        return rows if task.is_ordered else sorted(rows)
    except TypeError, ValueError:
        return table


def attempt(task: Task, model: dict, folder: Path) -> str:
    """Return why a model fails a task, or nothing if it solves it."""
    flow = flow_of(task, folder)
    if task.chain:  # this run also gives the Assistant its types and errors
        assert mistake(flow, task), f"{task.request!r} is solved without any edit"
    try:
        flow.assist(task.request, model=model, samples="fix" in task.kind, repairs=1).accept()
    except ModelError as error:
        if error.code not in WRONG_ANSWERS:
            raise
        return str(error)
    try:
        flow.insert(SANDBOX)
        return mistake(flow, task)
    except FlowError as error:
        return str(error)


def score_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Tasks that the Assistant solves.

    The model that is set up for the Assistant gets the 30 tasks in `assistant/tasks.py`. A task is
    solved if the accepted flow, run in the sandbox, turns its input into exactly the expected
    output without errors. Each task gets one attempt at temperature 0, with one repair. Only the
    tasks that fix a run share sample values and error messages.

    The tasks are small, with one to four nodes to write. A language model wrote them, as well as
    the prompt's examples, which are of the same kinds. The first four were used to develop the
    editing tool. Explanations are not scored.
    """
    model = next(iter(available_models(Flow())), {})
    if not model.get("model"):
        print("Not measured: set VGD_ASSISTANT_MODEL, and VGD_ASSISTANT_PROVIDER or _URL.")
        return
    tasks, solved = TASKS[::10] if quick else TASKS, Counter()
    for task in tasks:
        with tempfile.TemporaryDirectory() as folder:
            reason = attempt(task, model | {"temperature": 0}, Path(folder))
        solved[task.kind] += not reason
        print(f"{'failed' if reason else 'solved'}: {task.request} {reason:.200}", flush=True)
    yield Row(f"{model['model']}: all tasks", f"of {len(tasks)}", solved.total())
    for kind, count in Counter(task.kind for task in tasks).items():
        yield Row(f"{model['model']}: {kind}", f"of {count}", solved[kind])


PARTS: dict[str, Measure] = {"assistant": score_rows}
