"""Command-line options that several commands share: ``KEY=VALUE`` pairs and ``--numbers``."""

from __future__ import annotations

from collections.abc import Mapping

from vgd_kernel.model.errors import FlowError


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
