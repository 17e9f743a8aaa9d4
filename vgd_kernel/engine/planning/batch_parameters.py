"""Substitutes a batch's parameters, such as the values of a form, into its steps.

They are variables of every tab, as a job's parameters are. But a field that is only ``${NAME}``
may be code, a query or a whole path, so free text replaces it only if the node's class lists the
field in ``free_text_fields``.
"""

import secrets
from collections.abc import Collection, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from vgd_kernel.engine.planning.compile import NodePlan, Plan
from vgd_kernel.engine.planning.environment import Environment
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.toolkit.runtime.items import Item
from vgd_kernel.toolkit.runtime.path_templates import VARIABLE
from vgd_kernel.toolkit.runtime.platform_context import Batch


def with_parameters(plan: Plan, steps: Collection[str], batch: Batch) -> Plan:
    """Return a plan whose steps have a batch's parameters.

    Raises:
        FlowError: Free text would replace a field that does not take it.
        NodeConfigError: A value does not suit its field.
    """
    environment = plan.environment.with_parameters(batch.parameters)
    field_values = {name: "" if it is None else it for name, it in batch.parameters.items()}
    for_fields = plan.environment.with_parameters(field_values)
    # a field that changes with the free text depends on it, even by way of other variables
    other_texts = dict.fromkeys(batch.free_text, secrets.token_hex())
    with_other_texts = plan.environment.with_parameters(field_values | other_texts)
    empty_references = [f"${{{name}}}" for name, it in batch.parameters.items() if it is None]
    nodes = dict(plan.nodes)
    for id in steps:
        if nodes[id].config is not None:
            raw = dict(plan.flow.nodes[id])
            # in a filter's list of values, an empty string would select the empty cells
            for field in raw.keys() & nodes[id].traits.free_text_fields:
                raw[field] = _without_items(raw[field], empty_references)
            entry = for_fields.substituted(raw)
            _check_free_text(nodes[id], entry, with_other_texts.substituted(raw), batch)
            entry = {**entry, **_filled_texts(nodes[id], raw, field_values, batch)}
            nodes[id] = _reconfigured(nodes[id], entry, environment, batch.parameters)
    return replace(plan, nodes=nodes)


def without_parameters(plan: Plan, steps: Collection[str]) -> Plan:
    """Return a plan whose steps have the flow's own values again. Unchanged nodes are reused."""
    nodes = dict(plan.nodes)
    for id in nodes.keys() & steps:
        if nodes[id].config is not None:
            entry = plan.environment.substituted(plan.flow.nodes[id])
            nodes[id] = _reconfigured(nodes[id], entry, plan.environment)
    return replace(plan, nodes=nodes)


def _without_items(value: Any, items: list[str]) -> Any:
    """Return a field's value with these items removed from all its lists."""
    if isinstance(value, dict):
        return {key: _without_items(each, items) for key, each in value.items()}
    if isinstance(value, list):
        return [_without_items(each, items) for each in value if each not in items]
    return value


def _text_fields(node: NodePlan, batch: Batch) -> list[str]:
    of_items = node.traits.item_text_fields if isinstance(batch.subject, Item) else ()
    return [*node.traits.free_text_fields, *of_items]


def _check_free_text(node: NodePlan, entry: Entry, with_other_texts: Entry, batch: Batch) -> None:
    allowed = _text_fields(node, batch)
    for field, value in entry.items():
        if field not in allowed and value != with_other_texts[field]:
            is_item = isinstance(batch.subject, Item)
            whose = "An item's" if is_item else "A visitor's"
            advice = "Use" if is_item else "Offer choices in the form, or use"
            raise FlowError(
                f'{whose} text cannot replace the field "{field}" of "{node.label}". {advice} the '
                'text as a value: env("name") in a formula, :name in SQL, or ${name} as part of a '
                "path."
            )


def _filled_texts(
    node: NodePlan, raw: Entry, values: Mapping[str, Any], batch: Batch
) -> dict[str, str]:
    """Return the free text fields that mention parameters, such as ``Sales in ${region}``."""
    texts = {}
    for field in _text_fields(node, batch):
        if field in node.traits.spec.browse:  # a path is expanded with escapes, when it is used
            continue
        text = raw.get(field)
        if isinstance(text, str) and values.keys() & VARIABLE.findall(text):
            texts[field] = VARIABLE.sub(lambda it: str(values.get(it["name"], it[0])), text)
    return texts


def _reconfigured(
    node: NodePlan, entry: Entry, environment: Environment, optional: Collection[str] = ()
) -> NodePlan:
    assert node.config is not None
    cls = type(node.config)
    lookup = partial(environment.get, entry)
    entry = {**cls._with_variables(entry, lookup, optional), "type": node.type}
    if entry == node.entry:
        return node
    # not through `ConfigCache`, which would register what a visitor types as secrets
    if not cls.follows_node_red():
        cls.parse(entry)  # raises where `load` would fall back to a default
    return replace(node, entry=entry, config=cls.load(entry))
