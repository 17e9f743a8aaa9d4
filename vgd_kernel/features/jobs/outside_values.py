"""Keeps data from messages from naming a job's variables and secrets.

A run replaces ``${NAME}`` and ``${secret:NAME}`` in its parameters. In a value that a visitor or
a broker has sent, that would put the secret wherever the job writes the parameter.
"""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.jobs.model import Job, TopicTrigger
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import has_environment


def _refusal(name: str, value: Any) -> str:
    """Return why a value from a message cannot be a parameter; empty if it can."""
    if not has_environment(repr(value)):
        return ""
    return (
        f"The message's value for the parameter {name!r} contains ${{…}} or $(…), which the run "
        "would replace with a variable or a secret. Send it without that, or set it in the job."
    )


def check_values(values: Mapping[str, Any]) -> None:
    """Raise `FlowError` if one of these values from a message cannot be a parameter."""
    for name, value in values.items():
        if reason := _refusal(name, value):
            raise FlowError(reason)


def message_refusal(job: Job, value: Any) -> str:
    """Return why the event with this value must not start a job; empty if it may."""
    if isinstance(job.trigger, TopicTrigger) and job.trigger.parameter:
        return _refusal(job.trigger.parameter, value)
    return ""
