"""Command-line options that several commands share: ``KEY=VALUE`` pairs and ``--numbers``."""

import argparse
from collections.abc import Mapping

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values.serialize import Numbers


def read_pair(text: str) -> tuple[str, str]:
    """Parse a ``key=value`` string.

    Raises:
        FlowError: The string is not a pair.
    """
    key, equals, value = text.partition("=")
    if not key or not equals:
        raise FlowError(f"Invalid argument {text!r}; expected KEY=VALUE, such as site=plant-1.")
    return key.strip(), value.strip()


def read_pairs(texts: list[str]) -> dict[str, str]:
    """Parse ``key=value`` strings into a dict. Each may hold several comma-separated pairs.

    Raises:
        FlowError: An item is not a pair.
    """
    return dict(read_pair(part) for item in texts for part in item.split(",") if part)


def read_labels(labels: str | Mapping[str, str] | None) -> dict[str, str] | None:
    """Return labels that are given as a mapping or as ``key=value,key=value``."""
    if labels is None:
        return None
    return read_pairs([labels]) if isinstance(labels, str) else dict(labels)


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
