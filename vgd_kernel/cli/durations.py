"""Argument types for durations; each is named after the unit of a bare number and of its result."""

from __future__ import annotations

import argparse
from functools import partial

from vgd_kernel.model.times import parse_duration


def _duration(text: str, unit: str) -> float:
    try:
        return parse_duration(text, unit)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


seconds = partial(_duration, unit="s")
hours = partial(_duration, unit="h")
days = partial(_duration, unit="d")

__all__ = ("days", "hours", "seconds")
