"""What pydantic finds wrong in the entry of a node, as findings about a flow."""

from __future__ import annotations

import re
from collections.abc import Container, Mapping
from dataclasses import replace
from typing import Any

from pydantic import ValidationError

from vgd_kernel.model.errors import ExpressionError, Problem, Severity, field_problem, wanted

WARNING_TYPE = "doubt"
"""The pydantic error type of warnings, which do not keep the node from running."""


def config_problems(
    type_name: str, fields: Container[str], raw: Mapping[str, Any], error: ValidationError
) -> list[Problem]:
    """Return a problem for each field of an entry that pydantic rejects."""
    problems = []
    for item in error.errors(include_url=False):
        field = ".".join(str(part) for part in item["loc"]) or "config"
        text = item["msg"].removeprefix("Value error, ")
        severity: Severity = "warning" if item["type"] == WARNING_TYPE else "error"
        named = re.match(r"(\w+): (.+)", text) if field == "config" else None
        if named is not None and named[1] in fields:  # a check of the whole node
            error_of = ExpressionError(named[2])
            known = field_problem(str(raw.get("id", "")), type_name, named[1], error_of)
            problems.append(replace(known, severity=severity))
            continue
        text = wanted(item)
        before, marked, rest = text.partition("; expected ")
        expected, _, action = rest.partition(". ") if marked else (before, "", "")
        seen = f"Got {item.get('input')!r}"[:120]
        problems.append(
            Problem(
                severity=severity,
                node=str(raw.get("id", "")),
                type=type_name,
                field=field,
                seen=f"{seen}: {before}" if marked else seen,
                expected=expected,
                action=action or "Change the field in the node's form or in the flow file.",
            )
        )
    return problems
