"""The JSON form of a recording, for the canvas, saved outputs, job history and ``vgd watch``.

It has the graph, code, column names, counts and findings, but no cells and no values of arguments.
Known secrets, and the literals in code that look like credentials, are redacted. The turns of a
loop are summed: each link is one step, which has the ID of its node.
"""

from functools import lru_cache
from typing import Any

from vgd_kernel.features.tables.watching.findings import (
    Finding,
    SummedFinding,
    findings_of,
    known_findings,
    summed,
)
from vgd_kernel.features.tables.watching.relations import relation_of
from vgd_kernel.features.tables.watching.steps import Recording, Step, turn_text
from vgd_kernel.toolkit.security.hidden_text import CODE, hidden_in, replaced
from vgd_kernel.toolkit.security.redaction import redact, redact_code

Json = dict[str, Any]


def summary_of(recording: Recording, *, check: bool = False) -> Json:
    """Return a recording's ``steps``, its ``cell_names`` and its ``fault``, which may be empty.

    Args:
        check: Compute all relations and findings, which may take as long as the code did.
            Otherwise a step that has not been checked yet has no findings and an empty relation.
    """
    repeated = recording.repeated()
    steps = [
        _turns(recording, repeated[step.node], check=check)
        if step.turn
        else _step(recording, step, check=check)
        for step in recording.steps
        if not step.turn or step is repeated[step.node][0]
    ]
    return {
        "steps": steps,
        "cell_names": dict(recording.cell_names),
        "fault": redacted_code(recording.fault or ""),
    }


def redacted_code(code: str) -> str:
    """Return code without the secrets in it.

    >>> redacted_code('pd.read_sql(query, "postgresql://ada:tiger-42@db/shop")')
    'pd.read_sql(query, "postgresql://ada:[secret]@db/shop")'
    """
    return redact_code(_without_credentials(code))


@lru_cache(maxsize=4096)  # a summary is made after each cell
def _without_credentials(code: str) -> str:
    return replaced(code, (part for part in hidden_in(code, CODE) if part.is_credential))


def _step(recording: Recording, step: Step, *, check: bool) -> Json:
    findings = findings_of(step) if check else known_findings(step)
    place = step.place
    return {
        "id": _id_of(step),
        "node": step.node or step.id,
        "inputs": _inputs_of(recording, [step]),
        "code": redacted_code(step.code),
        "operation": step.operation.name or step.operation.kind,
        "variable": step.variable or "",
        "cell": place.cell,
        "file": place.file,
        "function": place.function,
        "line": place.line,
        "column": place.column,
        "end_line": place.end_line,
        "end_column": place.end_column,
        "relation": relation_of(step).name if check or findings is not None else "",
        "rows": step.row_count,
        "columns": [redact(name) for name in step.columns],
        "is_stale": step.is_stale,
        "is_checked": findings is not None,
        "findings": [_finding(finding) for finding in findings or ()],
    }


def _turns(recording: Recording, steps: list[Step], *, check: bool) -> Json:
    first = _step(recording, steps[0], check=check)
    if len(steps) == 1:
        return first
    findings = [(step, findings_of(step) if check else known_findings(step)) for step in steps]
    is_unknown = check and any(relation_of(step).name == "unknown" for step in steps)
    return first | {
        "inputs": _inputs_of(recording, steps),
        "relation": "unknown" if is_unknown else first["relation"],
        "rows": sum(step.row_count for step in steps),
        "turns": [{"turn": turn_text(step), "rows": step.row_count} for step in steps],
        "is_stale": any(step.is_stale for step in steps),
        "is_checked": all(each is not None for _, each in findings),
        "findings": [_finding(each) for each in summed(findings)],
    }


def _id_of(step: Step) -> str:
    return step.node if step.turn else step.id


def _inputs_of(recording: Recording, steps: list[Step]) -> list[str]:
    ids = (_id_of(source) for step in steps for source in recording.wires(step))
    return [id for id in dict.fromkeys(ids) if id != _id_of(steps[0])]


def _finding(finding: Finding | SummedFinding) -> Json:
    first = finding if isinstance(finding, Finding) else finding.parts[0][1]
    return {
        "kind": first.kind,
        "count": finding.count,
        "columns": [redact(str(name)) for name in first.columns],
        "text": redact(finding.text),
    }
