"""The engine-independent model of a notebook workflow, and helpers for the code writers."""

import re
import textwrap
import unicodedata
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.jobs.model import JobPlan
from vgd_kernel.model.errors import FlowError

MAX_NAME_LENGTH = 48
"""Argo takes 52 characters for a CronWorkflow; the rest is for a number that makes it unique."""


class ExportError(FlowError):
    """A flow or a schedule that another engine would not run in the same way."""


@dataclass(frozen=True, slots=True)
class Result:
    """A reference to a named result of a step."""

    step: str
    name: str


@dataclass(frozen=True, slots=True)
class Step:
    """One notebook of a workflow.

    Attributes:
        notebook: The path, as in the node.
        output: The path for an additional executed copy; may be empty.
        after: Ids of the steps that it waits for.
        constants: Constant values by parameter.
        from_workflow: The name of a workflow parameter, by parameter.
        from_results: The results that may fill each parameter. The last one recorded wins, and
            without any the notebook's default applies.
        from_due: The `due_format` of each parameter that gets the due time unless a result does.
        types: The type to which the task converts a value, by parameter.
    """

    id: str
    title: str
    notebook: str
    output: str
    after: tuple[str, ...]
    constants: Mapping[str, Any]
    from_workflow: Mapping[str, str]
    from_results: Mapping[str, tuple[Result, ...]]
    from_due: Mapping[str, str]
    types: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Workflow:
    """Notebooks, their order, and their schedule.

    Attributes:
        plan: Name, trigger, retries and so on.
        parameters: Defaults by name, in the type that the notebooks expect.
        steps: In dependency order.
        notes: A sentence for each part of the flow that is not exported.
    """

    plan: JobPlan
    parameters: Mapping[str, Any]
    steps: tuple[Step, ...]
    notes: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Export:
    """The generated code for an engine.

    Attributes:
        notes: A sentence for each thing that is not exported or behaves differently.
    """

    code: str
    notes: tuple[str, ...]


def identifier(title: str, separator: str, fallback: str) -> str:
    """Return a title in lowercase ASCII letters and digits, starting with a letter.

    >>> identifier("Größe & Café", "_", "step"), identifier("2nd", "-", "step")
    ('grosse_cafe', 'step-2nd')
    """
    plain = unicodedata.normalize("NFKD", title.casefold()).encode("ascii", "ignore").decode()
    words = re.findall(r"[a-z0-9]+", plain)
    if not words or words[0][0].isdigit():
        words.insert(0, fallback)
    return separator.join(words)[:MAX_NAME_LENGTH].rstrip(separator)


def step_names(
    steps: Iterable[Step], separator: str, reserved: Collection[str] = ()
) -> dict[str, str]:
    """Return a unique identifier for each step, by its id."""
    names: dict[str, str] = {}
    taken = set(reserved)
    for step in steps:
        name = stem = identifier(step.title, separator, "step")
        number = 1
        while name in taken:
            number += 1
            name = f"{stem}{separator}{number}"
        taken.add(name)
        names[step.id] = name
    return names


def comment(notes: Collection[str]) -> str:
    """Format notes as a Python or YAML comment, escaping line breaks that would end it."""
    lines = ["# Not exported, or different here:"] if notes else []
    for note in notes:
        text = "".join(each if each.isprintable() else repr(each)[1:-1] for each in note)
        lines += textwrap.wrap(text, 100, initial_indent="# - ", subsequent_indent="#   ")
    return "".join(f"{line}\n" for line in lines)
