"""The option ``--numbers``: how ``--json`` prints NaN and infinities."""

from __future__ import annotations

import argparse

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.values.serialize import Numbers


def add_number_format(parser: argparse.ArgumentParser) -> None:
    """Add ``--numbers``, which selects how ``--json`` prints NaN and infinities."""
    parser.add_argument(
        "--numbers",
        choices=("null", "marked"),
        help="how --json prints NaN and infinities: as null (default), or marked, as "
        '{"$vgd": "number", "text": "NaN"}',
    )


def number_format(arguments: argparse.Namespace) -> Numbers:
    """Return the chosen format.

    Raises:
        FlowError: The option was used without ``--json``.
    """
    if arguments.numbers and not arguments.json:
        raise FlowError("--numbers applies only to JSON output. Add --json, or remove --numbers.")
    return "marked" if arguments.numbers == "marked" else "null"
