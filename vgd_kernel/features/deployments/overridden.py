"""Variables of a deployment that the flow's own definitions override."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from vgd_kernel.model.expand import environment_pairs
from vgd_kernel.model.flow import Entry


def overridden_variables(flow: Iterable[Entry], environment: Mapping[str, str]) -> Iterator[str]:
    """Yield a warning for each variable that the flow overrides, without its (secret) value."""
    for entry in flow:
        for pair in environment_pairs(entry) if isinstance(entry.get("env"), list) else ():
            if not isinstance(pair, Mapping) or (name := str(pair.get("name"))) not in environment:
                continue
            value = str(pair.get("value"))
            is_passed_on = pair.get("type") in ("env", "jsonata") and name in value
            if not is_passed_on and value != environment[name]:
                label = entry.get("label") or entry.get("name") or entry["id"]
                yield (
                    f'The environment variable {name} has no effect in {entry["type"]} "{label}", '
                    "whose own parameter takes precedence. Change or remove that parameter."
                )
