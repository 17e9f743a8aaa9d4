"""Delta encoding of a worker's periodic reports, which leaves out unchanged replicas. No I/O.

A server's request names the last report that it has received on its link as ``known``. If that is
the last one sent, the answer has only the replicas that differ from it, and lists the ``removed``
ones. Otherwise, as after a reconnect or a lost answer, the answer is complete.
"""

from typing import Any

Json = dict[str, Any]

_TABLES = ("copies", "faults")
"""The parts of a report that have an entry for every replica, by ID."""


class DeltaEncoder:
    """Encodes one kind of report. It retains the last one, which must not be modified."""

    def __init__(self) -> None:
        self._last: Json = {"number": 0}

    def encode(self, report: Json, known: int | None) -> Json:
        before = self._last
        self._last = report = report | {"number": before["number"] + 1}
        if not known or known != before["number"]:
            return report
        delta = report | {"removed": list(before["copies"].keys() - report["copies"].keys())}
        for table in report.keys() & _TABLES:
            old = before[table]
            delta[table] = {id: row for id, row in report[table].items() if row != old.get(id)}
        return delta


def decode(answer: Json, known: Json) -> Json:
    """Return the complete report, given the one that the request named. Neither is modified."""
    if "removed" not in answer:
        return answer
    report = dict(answer)
    removed = report.pop("removed")
    for table in answer.keys() & _TABLES:
        report[table] = known[table] | answer[table]
        for id in removed:
            del report[table][id]
    return report
