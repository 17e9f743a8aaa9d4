"""Describes node types as JSON for the canvas's palette, the server and the docs."""

import inspect
from typing import Any
from weakref import WeakKeyDictionary

from pydantic import PydanticUserError

from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.catalog.port_types import describe_shape
from vgd_kernel.model.catalog.type_names import BUILTIN_PREFIX, builtin_type, qualified_name
from vgd_kernel.model.form import apply_form
from vgd_kernel.model.node import Node, OutputsFrom
from vgd_kernel.model.registry import Registry

_schemas: WeakKeyDictionary[type[Node], dict[str, Any]] = WeakKeyDictionary()
"""Generating them is most of the time that a new canvas takes; `apply_form` hands out copies."""


def describe(cls: type[Node], name: str = "") -> dict[str, Any]:
    """Return one node type as a JSON object; ``name`` is its qualified name where it needs one.

    Keys: ``type``, ``category``, ``label``, ``labels`` and ``marks`` (see `model.catalog.labels`),
    ``hasSummary``, ``summary`` and ``summaryReplacesLabel`` (see `model.catalog.summaries`),
    ``color``, ``icon``, ``inputs``, ``outputs`` (a number or ``{"field", "by"}``),
    ``outputLabels``, ``button``, ``alignRight``, ``displays``, ``config``, ``hears``, ``tags``,
    ``bestFor``, ``previews`` (for table steps), ``needsInput`` (it never starts without a wire),
    ``listens`` (with its defaults, it keeps a flow from being a batch),
    ``ports`` (types of what goes in and out, see `port_types`), ``help`` (Markdown), ``defaults``
    (entry keys of a new node), ``schema`` (JSON Schema of the config; hints for the form under
    ``x-vgd``, or there as ``broken`` why the class has no schema), ``credentials`` (names, each
    ``text`` or ``password``); of a community node also ``package`` (its npm name); of a type that
    is not built in also ``qualified`` (see `type_names`).
    """
    spec = cls.spec
    outputs = spec.outputs
    is_overridden = name.startswith(BUILTIN_PREFIX)
    return {
        "type": name or spec.type,
        "category": spec.category,
        "label": (spec.label or spec.type) + (" (built-in)" if is_overridden else ""),
        "labels": [label.to_json() for label in spec.labels],
        "marks": [mark.to_json() for mark in spec.marks],
        "hasSummary": spec.has_summary,
        "summary": [phrase.to_json() for phrase in spec.summary],
        "summaryReplacesLabel": spec.summary_replaces_label,
        "color": spec.color,
        "icon": spec.icon,
        "inputs": spec.inputs,
        "outputs": {"field": outputs.field, "by": outputs.by}
        if isinstance(outputs, OutputsFrom)
        else outputs,
        "outputLabels": list(spec.output_labels),
        "button": spec.button,
        "alignRight": spec.align_right,
        "displays": spec.displays,
        "previews": hasattr(cls, "preview") and not spec.table_mode,
        "tableMode": spec.table_mode,
        "needsInput": _needs_input(cls),
        "config": spec.config,
        "hears": spec.hears,
        "tags": list(spec.tags),
        "bestFor": list(spec.best_for),
        "ports": {
            "accepts": describe_shape(spec.accepts),
            "gives": describe_shape(spec.gives),
            "keeps": spec.keeps or spec.passes_through,
        },
        "help": inspect.cleandoc(cls.__doc__ or ""),
        **_form(cls),
        "credentials": dict(getattr(cls, "credential_fields", {})),
        **(_origin(cls) if issubclass(cls, Guest) else {}),
        **({} if builtin_type(cls) else {"qualified": qualified_name(cls)}),
    }


def _needs_input(cls: type[Node]) -> bool:
    may_start = (
        cls.is_source is not Node.is_source or cls.can_be_first_step is not Node.can_be_first_step
    )
    return bool(cls.spec.inputs) and not (may_start or cls.spec.hears or cls.spec.button == "press")


def _origin(cls: type[Guest]) -> dict[str, Any]:
    """Return the package of a guest, and its icon: a data URL, or the name that its form gives."""
    origin = cls.origin
    icon, labels = origin.icon_url or origin.icon or cls.spec.icon, dict(origin.credential_labels)
    return {"package": origin.name, "icon": icon} | ({"credentialLabels": labels} if labels else {})


def _form(cls: type[Node]) -> dict[str, Any]:
    """Return the defaults, whether they listen, and the schema; a broken class hides no others."""
    try:
        defaults = cls().model_dump(mode="json", by_alias=True) | cls.stamp()
        if cls not in _schemas:
            _schemas[cls] = cls.model_json_schema(by_alias=True)
        return {
            "defaults": defaults,
            "listens": cls().listens_or_repeats(),
            "schema": apply_form(_schemas[cls], cls.spec.form, cls.spec.browse),
        }
    except (PydanticUserError, ValueError, LookupError, TypeError) as error:
        return {"defaults": {}, "schema": {"x-vgd": {"broken": str(error).partition("\n")[0]}}}


def palette(registry: Registry) -> list[dict[str, Any]]:
    """Return all node types as JSON objects, in palette order."""
    return [describe(cls, name) for name, cls in registry.shown.items()]
