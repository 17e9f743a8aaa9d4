"""Errors for unknown jobs and invalid job fields."""

from __future__ import annotations

from collections.abc import Sequence

from vgd_kernel.model.errors import FlowError


class UnknownJobError(FlowError):
    """A job or a run does not exist."""

    http_status = 404


class FieldError(FlowError):
    """Fields of a job that cannot be used.

    Attributes:
        problems: Name of each field, and what is wrong with it.
    """

    def __init__(self, *problems: tuple[str, str]) -> None:
        super().__init__("; ".join(text for _, text in problems))
        self.problems: Sequence[tuple[str, str]] = problems

    @property
    def field(self) -> str:
        """Name of the first field."""
        return self.problems[0][0]

    def field_problems(self) -> list[dict[str, str]]:
        return [{"field": field, "text": text} for field, text in self.problems]
