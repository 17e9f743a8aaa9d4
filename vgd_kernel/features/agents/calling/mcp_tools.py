"""Validates arguments and results against the schemas of an MCP server's tools."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from referencing.exceptions import Unresolvable

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.model.address_grammar import load_addresses_later
from vgd_kernel.model.schemas import Validator


class ToolList:
    """One response to ``tools/list``.

    Attributes:
        by_name: The tool definitions as JSON data.
    """

    def __init__(self, tools: Iterable[dict[str, Any]] = ()) -> None:
        self.by_name = {tool["name"]: tool for tool in tools}
        self._validators: dict[tuple[str, str], Validator] = {}

    def changes_since(self, before: ToolList) -> str:
        """Describe added, removed and changed tools for the log; empty if there are none."""
        old, new = before.by_name, self.by_name
        names = {
            "added": new.keys() - old.keys(),
            "removed": old.keys() - new.keys(),
            "changed": {name for name in new.keys() & old.keys() if new[name] != old[name]},
        }
        return "; ".join(f"{verb} {_some(group)}" for verb, group in names.items() if group)

    def is_repeatable(self, name: str) -> bool:
        """Return whether a tool is annotated as read-only or idempotent."""
        hints = self.by_name.get(name, {}).get("annotations", {})
        return bool(hints.get("readOnlyHint") or hints.get("idempotentHint"))

    def check_arguments(self, name: str, arguments: Mapping[str, Any]) -> None:
        """Check that a tool is there and takes these arguments.

        Raises:
            CallFailedError: It is not, or does not; or its schema is no valid one.
        """
        if name not in self.by_name:
            raise CallFailedError(
                f"The server has no tool {name!r:.80}. Available tools: "
                f"{_some(self.by_name) or '(none)'}.",
                "ENOTOOL",
            )
        mismatch = self._mismatch(name, "inputSchema", arguments)
        # many callers pass null for an omitted optional argument; the server decides
        present = {key: value for key, value in arguments.items() if value is not None}
        if mismatch and self._mismatch(name, "inputSchema", present):
            text = f"Invalid arguments ({mismatch}). Check the tool's schema."
            raise CallFailedError(text, "EINVAL")

    def check_result(self, name: str, structured: Any) -> None:
        """Check the structured content of a result, if the tool has promised one.

        Raises:
            CallFailedError: It is not as promised; its cause has the ``result``.
        """
        if "outputSchema" in self.by_name.get(name, {}) and (
            mismatch := self._mismatch(name, "outputSchema", structured)
        ):
            error = CallFailedError(
                f"The tool ran, but its result does not match its output schema ({mismatch}). "
                "Report this to the server's maintainers.",
                "ESCHEMA",
            )
            error.cause["result"] = structured
            raise error

    def _mismatch(self, name: str, which: str, value: Any) -> str:
        load_addresses_later()
        from jsonschema import SchemaError, validators  # type: ignore[import-untyped]  # no types

        schema: Mapping[str, Any] = self.by_name[name][which]
        try:
            if (name, which) not in self._validators:
                validators.validator_for(schema).check_schema(schema)
                self._validators[name, which] = Validator(schema)
            return self._validators[name, which].mismatch(value)
        except (SchemaError, Unresolvable, RecursionError) as error:
            reason = str(getattr(error, "message", error))
            raise CallFailedError(
                f"The tool's {which} is invalid ({reason:.200}); expected a JSON Schema without "
                "external references. Report this to the server's maintainers.",
                "ESCHEMA",
            ) from None


def _some(names: Iterable[str], most: int = 20) -> str:
    ordered = sorted(names)
    more = f" and {len(ordered) - most} more" if len(ordered) > most else ""
    return ", ".join(name[:80] for name in ordered[:most]) + more
