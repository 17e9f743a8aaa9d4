"""Form hints, which control how the editor shows the fields of a node type.

A `Form` maps field names, as in the flow file, to hints. ``rules.t`` is the field ``t`` of the
items of ``rules``. `apply_form` writes the hints into the JSON Schema, under ``x-vgd``. The browser
reads them in ``labextension/src/model/schema.ts``.
"""

import copy
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass

Hint = Mapping[str, Any]
Form = Mapping[str, Hint]


@dataclass(frozen=True, slots=True)
class Browse:
    """Marks a field that holds a path, so that its form has a *Browse* button; see `NodeSpec`.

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
        labels: The label of each choice. "" is the empty value.
        when: Show the field only while each named sibling field has one of the values.
        widget: The editor for the value:
            ``hidden``; ``choice``: one of the keys of ``labels``; ``checkbox``;
            ``offered``: a string, typed or chosen from `Node.choices`;
            ``arguments``: an object, with a form for the choice in the field ``of``; `Node.choices`
            returns its schema as JSON, which is stored in the field ``fields``;
            ``collection``: like ``offered``, above the `Node.choices` for ``contents``;
            ``database``: JSON values for a preview; `Node.choices` gives ``tables``, ``preview``;
            ``parameters``: a list of values, with a field for each parameter of the ``notebook``;
            ``links``: IDs of nodes of the types in ``types`` on any tab (``single``: at most one);
            ``pairs``: an object of strings; ``env``: environment variables; ``texts``: a list of
            strings; ``schedule``: an interval, or the crontab in the field ``crontab``; ``span``:
            a signed duration, with ``labels`` for ``zero``, ``more`` and ``less``.
            For types with a table preview: ``column``: a column name; ``columns``: a list of
            names, in selection order; ``value``: a string, typed or chosen from the column in the
            sibling field ``of``; ``values``: a list of those; ``expression``: one line, with
            completion; ``guessed``: a string that is detected if empty, typed or chosen from
            ``labels`` and the preview's suggestions; ``file``: a path;
            ``replacements``: the ``value``, ``to`` and ``more`` of a rule of *clean table*;
            ``bucket``: a path, for which only the flow's S3 buckets are offered;
            ``sender``: the ID of a node that is wired to this one, or any string.
            ``senders``: a list of such IDs; those with a keyword are in the field ``namedTables``.
        section: Fields with the same section are grouped under a collapsible heading.
        half: Two such fields share a row.
        more: Further keys. ``shownWhen``: as ``when``, but only for forms, which show the field
            anyway if it is set. ``type``: the default type of a typed input.
            ``typesBy``: ``{"field": F, "types": {VALUE: [TYPE, ...]}}``, the types to offer while
            the sibling F has a value. ``aliases``: values that mean another one. ``rows``: node
            fields that a row inherits while it has no value. ``complete``: extra completions in
            code (``mustache``). ``table``: the source of the offered columns, a name from
            ``input_tables`` or ``result``. ``types``: offer only columns of these types
            (``number``, ``text``, ``date``, ``boolean``). ``empty``: the meaning of no selection.
            ``writes``: the file is written, not read.
    """
    hints: dict[str, Any] = dict(more)
    if title:
        hints["title"] = title
    if description is not None:
        hints["description"] = description
    if labels:
        hints["labels"] = dict(labels)
    if when:
        hints["when"] = {name: list(values) for name, values in when.items()}
    if widget:
        hints["widget"] = widget
    if section:
        hints["section"] = section
    if half:
        hints["half"] = True
    return hints


def apply_form(
    schema: Mapping[str, Any], form: Form, browse: Mapping[str, Browse] | None = None
) -> dict[str, Any]:
    """Return a JSON Schema with the hints of a form; its fields come first, in the form's order.

    Raises:
        KeyError: The form names a field that the schema does not have.
    """
    result: dict[str, Any] = copy.deepcopy(dict(schema))
    order: list[str] = []
    for path, hints in form.items():
        *lists, name = path.split(".")
        owner = result
        for step in lists:
            # pydantic puts the schema of a row under "$defs", and refers to it.
            reference = owner["properties"][step]["items"]["$ref"]
            owner = result["$defs"][reference.rpartition("/")[2]]
        if not lists:
            order.append(name)
        _write(owner["properties"], name, hints)
    properties = result.get("properties", {})
    for name, paths in (browse or {}).items():
        _write(properties, name, {"browse": asdict(paths) | {"opens": list(paths.opens)}})
    first = [name for name in ("name", *order) if name in properties]
    result["properties"] = {name: properties[name] for name in dict.fromkeys((*first, *properties))}
    return result


def _write(properties: dict[str, Any], name: str, hints: Hint) -> None:
    declared = properties[name]
    for key in ("title", "description"):
        if key in hints:
            declared[key] = hints[key]
    rest = {key: value for key, value in hints.items() if key not in ("title", "description")}
    if rest:
        declared["x-vgd"] = {**declared.get("x-vgd", {}), **rest}
