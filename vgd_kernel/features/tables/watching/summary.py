"""The JSON form of a recording, for the canvas, saved outputs, job history and ``vgd watch``.

It has the graph, code, column names, counts and findings, but no cells and no values of arguments.
Known secrets, and the literals in code that look like credentials, are redacted.
"""

from functools import lru_cache
from typing import Any

from vgd_kernel.features.tables.watching.findings import Finding, findings_of, known_findings
from vgd_kernel.features.tables.watching.relations import relation_of
from vgd_kernel.features.tables.watching.steps import Recording, Step
from vgd_kernel.toolkit.security.hidden_text import CODE, hidden_in, replaced
from vgd_kernel.toolkit.security.redaction import redact, redact_code

Json = dict[str, Any]


def summary_of(recording: Recording, *, check: bool = False) -> Json:
    """Return a recording's ``steps``, its ``cell_names`` and its ``fault``, which may be empty.

    Args:
        check: Compute all relations and findings, which may take as long as the code did.
            Otherwise a step that has not been checked yet has no findings and an empty relation.
    """
    return {
        "steps": [_step(recording, step, check=check) for step in recording.steps],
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
        "id": step.id,
        "node": step.node or step.id,
        "inputs": [source.id for source in recording.wires(step)],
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


def _finding(finding: Finding) -> Json:
    return {
        "kind": finding.kind,
        "count": finding.count,
        "columns": [redact(str(name)) for name in finding.columns],
        "text": redact(finding.text),
    }
