"""Gives the previews of the steps behind a form the values of its last submission."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.engine.planning.batch_parameters import with_parameters
from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.features.tables.nodes.form import FormSource
from vgd_kernel.model.errors import FlowError, NodeConfigError
from vgd_kernel.toolkit.runtime.platform_context import Batch


def with_last_submissions(
    plan: Plan, previewed: str, submissions: Mapping[str, Mapping[str, Any]]
) -> Plan:
    """Return the plan that a node would run in, if the last submission of its form came again.

    Args:
        submissions: The values of each form, by its ID.
    """
    for id, values in list(submissions.items()):  # a run may add one meanwhile
        form = plan.nodes[id].config if id in plan.nodes else None
        steps = plan.batch_steps.get(id)
        if not isinstance(form, FormSource) or steps is None or previewed not in steps.all:
            continue
        parameters = _valid_values(form, values)
        batch = Batch({}, None, form.timeout_s, lambda *_: None, parameters, form.free_text_names)
        try:
            plan = with_parameters(plan, steps.all, batch)
        except FlowError, NodeConfigError:
            continue  # a step refuses the values, so the flow's own parameters apply
        plan = replace(plan, environment=plan.environment.with_parameters(parameters))
    return plan


def _valid_values(form: FormSource, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values that the form would still accept; its fields may have been edited."""
    valid = {}
    for field in form.fields:
        if field.name not in values or field.is_upload:
            continue
        value = values[field.name]
        try:
            valid[field.name] = field.parse("" if value is None else str(value))
        except FlowError:
            continue
    return valid
