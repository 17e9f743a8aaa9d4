"""Parses durations such as ``90s``. A parser's name is the unit of bare numbers and its result."""

import argparse
import math
from functools import partial

from vgd_kernel.toolkit.units.times import parse_duration


def _duration(text: str, unit: str) -> float:
    try:
        return parse_duration(text, unit)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


seconds = partial(_duration, unit="s")
hours = partial(_duration, unit="h")
days = partial(_duration, unit="d")


def finite_seconds(text: str) -> float:
    """Return seconds that a server can store: not negative, infinite or NaN."""
    value = seconds(text)
    if not 0 <= value < math.inf:
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a valid duration; expected a value such as 90s, 15m, 1h30m or 1d"
        )
    return value
