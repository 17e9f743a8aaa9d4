"""Keeps data from messages from naming a job's variables and secrets.

A flow's run replaces ``${NAME}`` and ``${secret:NAME}`` in its parameters. In a value that a
visitor or a broker has sent, that would put the secret wherever the job writes the parameter.
"""

import re
from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.jobs.model import Job, TopicTrigger
from vgd_kernel.features.jobs.running.flow_parameters import STARTING

_WHOLE_VARIABLE = re.compile(r"\$\(\S+\)")
"""Node-RED's older form, which is replaced only if it is the whole value."""


def refusal_of(target: str, parameters: Mapping[str, Any]) -> str:
    """Return why values from a message cannot be a job's parameters; empty if they can."""
    if target.endswith(".ipynb"):  # a notebook gets them as they are
        return ""
    for name, value in parameters.items():
        is_replaced = "${" in repr(value) or _WHOLE_VARIABLE.fullmatch(str(value))
        if is_replaced and name not in STARTING:
            return (
                f"The value for the parameter {name!r} has ${{…}} or $(…), which the run would "
                "replace with a variable or a secret. Send it without that, or set it in the job."
            )
    return ""


def message_refusal(job: Job, value: Any) -> str:
    """Return why the event with this value must not start a job; empty if it may."""
    if isinstance(job.trigger, TopicTrigger) and job.trigger.parameter:
        return refusal_of(job.target, {job.trigger.parameter: value})
    return ""
