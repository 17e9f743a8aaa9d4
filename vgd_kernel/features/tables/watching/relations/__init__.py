"""Relates the rows of a watched step to those of its inputs, on demand.

A relation follows from the operation and its arguments, by pandas' own rules for keys and indexes.
An operation may be repeated on the rows' positions, but never one that samples, reads or calls the
user's code. The relation is then checked against the recorded result. If no rule applies or the
check fails, it is ``unknown``, and a trace stops there.

- `rules` chooses among those in `same`, `chosen`, `paired`, `grouped`, `reshaped` and `unwatched`.
- `request`: an operation's arguments. `keys`: those of a grouping. `matching`: finds rows.
"""

from dataclasses import replace

from vgd_kernel.features.tables.watching.relations.relation import (
    Relation,
    UnknownRelationError,
    require,
)
from vgd_kernel.features.tables.watching.relations.rules import apply_rule, calculates_across_rows
from vgd_kernel.features.tables.watching.relations.silence import silenced
from vgd_kernel.features.tables.watching.relations.step_cache import StepCache
from vgd_kernel.features.tables.watching.steps import Step


def relation_of(step: Step) -> Relation:
    """Return a step's relation, which is computed once. It blocks, and raises nothing."""
    return _relations.get(step)


def forget_links(step: Step) -> None:
    """Free the links of a step whose table or input is being dropped, and keep the rest."""
    if relation := _relations.peek(step):
        _relations.set(step, replace(relation, links=(), matches=()))


def _computed(step: Step) -> Relation:
    try:
        with silenced():
            relation = apply_rule(step)
        for source, link in zip(relation.inputs, relation.links, strict=True):
            require(link.input_count == source.row_count and len(link.rows) == step.row_count)
    except UnknownRelationError as error:
        return Relation("unknown", reason=str(error))
    except Exception as error:  # noqa: BLE001 - pandas takes more forms of arguments than any rule
        return Relation("unknown", reason=f"its rule does not fit it ({type(error).__name__})")
    reads_other_tables = any(each not in relation.inputs for each in step.inputs)
    is_by_row = relation.name in ("same", "chosen")
    with silenced():  # parsing the code again would repeat a warning about an escape sequence
        is_across_rows = is_by_row and calculates_across_rows(step)
    if reads_other_tables or is_across_rows:
        return replace(relation, reads_other_rows=True)
    return relation


_relations = StepCache(_computed)
