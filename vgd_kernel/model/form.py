"""How the form of a node type shows its fields, beside what their Python types say.

A `Form` is a table of hints by field, named as in the flow file; ``rules.t`` is the field ``t`` of
the items of ``rules``. `apply_form` writes them into the JSON Schema, under ``x-vgd``. The
browser's twin is ``labextension/src/model/schema.ts``.
"""

from __future__ import annotations

import copy
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Literal

Hint = Mapping[str, Any]
Form = Mapping[str, Hint]


@dataclass(frozen=True, slots=True)
class Browse:
    """Says that a field holds a path, so that its form has a *Browse* button; see `NodeSpec`.

    Attributes:
        picks: A ``file``, a ``folder``, ``any`` of the two, or a file that may be ``new``.
        many: The field holds several paths, as a list or separated by commas.
        beside: Another field, which names the file in whose folder the paths start.
        opens: Lowercase suffixes. Dropping such a file on the canvas adds a node of this type, with
            the file in this field.
    """

    picks: Literal["file", "folder", "any", "new"] = "file"
    many: bool = False
    beside: str = ""
    opens: tuple[str, ...] = ()


def hint(
    title: str = "",
    description: str | None = None,
    *,
    labels: Mapping[str, str] | None = None,
    when: Mapping[str, Sequence[Any]] | None = None,
    widget: str = "",
    section: str = "",
    half: bool = False,
    **more: Any,
) -> Hint:
    """Return a hint for one field.

    Args:
        title: In place of the field's own title.
        description: In place of its own description.
        labels: What a person reads for a value of a choice; "" is the empty value.
        when: The field is shown only while each named neighbour has one of the values.
        widget: How the value is edited:
            ``hidden``; ``choice``: a text, chosen from the keys of ``labels``; ``checkbox``;
            ``offered``: a text, typed or chosen from what `Node.choices` gives;
            ``arguments``: an object, with a form for the choice in the field ``of``; `Node.choices`
            gives its schema as JSON, and the field ``fields`` keeps that;
            ``collection``: as ``offered``, above what `Node.choices` gives for ``contents``;
            ``database``: JSON values for a preview; `Node.choices` gives ``tables``, ``preview``;
            ``links``: ids of nodes of the types in ``types`` on any tab (``single``: one at most);
            ``pairs``: an object of texts; ``env``: rows of environment values; ``texts``: a list
            of texts; ``schedule``: an interval, or the crontab in the field ``crontab``; ``span``:
            a time whose sign means something, with ``labels`` for ``zero``, ``more``, ``less``.
            For types with a preview (`table_preview`): ``column``: the name of one; ``columns``: a
            list of names, in the order of choosing; ``value``: a text, typed or chosen from the
            column that the neighbour ``of`` names; ``values``: a list of such texts;
            ``expression``: one line, with completion; ``guessed``: a text that is guessed while it
            is empty, typed or chosen from ``labels`` and what the preview offers; ``file``: a path;
            ``sender``: the id of a node that is wired to this one, or any text.
        section: Fields of a section stand together under its name and can be folded.
        half: Two such fields stand side by side.
        more: Further keys for the widget. ``type``: type of a typed input that names none.
            ``typesBy``: ``{"field": F, "types": {VALUE: [TYPE, ...]}}``, other types while the
            neighbour F has a value. ``aliases``: values that mean another one. ``rows``: fields
            of the whole node that a row takes while it has no value itself. ``complete``: what to
            complete in code beside its language (``mustache``). ``table``: whose columns are
            offered: a name of ``input_tables``, or ``result``. ``types``: only columns of these
            (``number``, ``text``, ``date``, ``boolean``). ``empty``: what no choice means.
            ``writes``: the file is written, not read.
    """
    found: dict[str, Any] = dict(more)
    if title:
        found["title"] = title
    if description is not None:
        found["description"] = description
    if labels:
        found["labels"] = dict(labels)
    if when:
        found["when"] = {name: list(values) for name, values in when.items()}
    if widget:
        found["widget"] = widget
    if section:
        found["section"] = section
    if half:
        found["half"] = True
    return found


def apply_form(
    schema: Mapping[str, Any], form: Form, browse: Mapping[str, Browse] | None = None
) -> dict[str, Any]:
    """Return a JSON Schema with the hints of a form; its fields come first, in the form's order.

    Raises:
        KeyError: The form names a field that the schema does not have.
    """
    made: dict[str, Any] = copy.deepcopy(dict(schema))
    order: list[str] = []
    for path, given in form.items():
        *lists, name = path.split(".")
        owner = made
        for step in lists:
            reference = owner["properties"][step]["items"]["$ref"]
            owner = made["$defs"][reference.rpartition("/")[2]]
        if not lists:
            order.append(name)
        _write(owner["properties"], name, given)
    properties = made.get("properties", {})
    for name, paths in (browse or {}).items():
        _write(properties, name, {"browse": asdict(paths) | {"opens": list(paths.opens)}})
    first = [name for name in ("name", *order) if name in properties]
    made["properties"] = {name: properties[name] for name in dict.fromkeys((*first, *properties))}
    return made


def _write(properties: dict[str, Any], name: str, given: Hint) -> None:
    declared = properties[name]
    for key in ("title", "description"):
        if key in given:
            declared[key] = given[key]
    rest = {key: value for key, value in given.items() if key not in ("title", "description")}
    if rest:
        declared["x-vgd"] = {**declared.get("x-vgd", {}), **rest}
