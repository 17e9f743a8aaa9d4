"""Lists the formula functions in the help of *add column*; `stubs.py` saves it."""

import textwrap

from vgd_kernel.features.tables.formulas.catalog import SUBJECTS, declared_in


def with_overview(source):
    """Return the source of *add column* with a current list of the functions in its help."""
    items = _overview()
    lines = (
        textwrap.fill(x, 100, initial_indent=" " * 4, subsequent_indent=" " * 6) for x in items
    )
    return _with_list(source, "The field completes these functions:", lines)


def _overview():
    for subject, title in SUBJECTS.items():
        names = dict.fromkeys(f"`{function.name}`" for function in declared_in(subject))
        yield f"- **{title}**: {', '.join(names)}"


def _with_list(text, introduction, lines):
    """Replace the paragraph after an introduction."""
    before, separator, rest = text.partition(f"{introduction}\n\n")
    assert separator, introduction
    return before + separator + "\n".join(lines) + rest[rest.index("\n\n") :]
