"""Converts interrupts of LangChain's ``HumanInTheLoopMiddleware`` to questions and back.

It interrupts once for all calls of a turn (``action_requests``), or for each (``tool_approval``).
"""

import json
from dataclasses import replace
from typing import Any

from vgd_kernel.system.json_schema import schema_validator
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.runtime.buffering import derived_id

_DECISIONS = {"yes": "approve", "no": "reject"}
_TEXT = {"type": "string"}


def as_approval(question: Question, response_schema: Any) -> Question:
    """Return a question with the text and the answers of its approval request, if it is one."""
    request = question.details
    if not (actions := _actions(request)):
        return question
    schema = _batch_schema(request) if "action_requests" in request else response_schema
    if not isinstance(schema, dict):
        return question
    validator = schema_validator(schema)

    def allows(**decision: str) -> bool:
        return not validator.mismatch(_for_all(request, decision))

    choices = [word for word, kind in _DECISIONS.items() if allows(type=kind)]
    if not choices and allows(type="respond", message=""):
        schema = {"anyOf": [_TEXT, schema], "$defs": schema.get("$defs", {})}
    texts = (str(each.get("description") or f'Run the tool "{each["name"]}"?') for each in actions)
    return replace(question, text="\n\n".join(texts), choices=choices, schema=schema)


def resume_value(question: Question, answer: Any) -> Any:
    """Return an interrupt's resume value; a text answer to an approval becomes a decision."""
    if question.schema is None or not isinstance(answer, str):
        return answer
    if question.choices:
        return _for_all(question.details, {"type": _DECISIONS[answer]})
    return _for_all(question.details, {"type": "respond", "message": answer})


def digest_of(question: Question) -> str:
    """Return a digest of the interrupt's value that a question shows."""
    value = question.text if question.details is None else question.details
    return derived_id(json.dumps(value, sort_keys=True))


def _actions(request: Any) -> list[dict[str, Any]]:
    match request:
        case {"action_requests": list(actions), "review_configs": list()}:
            return actions if all(isinstance(a, dict) and "name" in a for a in actions) else []
        case {"type": "tool_approval", "name": str()}:
            return [request]
    return []


def _for_all(request: dict[str, Any], decision: dict[str, str]) -> dict[str, Any]:
    if "action_requests" in request:
        return {"decisions": [dict(decision) for _ in request["action_requests"]]}
    return decision


def _batch_schema(request: dict[str, Any]) -> dict[str, Any]:
    """Return the schema of the answer, which LangChain checks only after it is checkpointed."""
    needs = {
        "edit": _object(edited_action=_object(name=_TEXT, args={"type": "object"})),
        "respond": _object(message=_TEXT),
    }
    rules = [{"if": _object(type={"const": kind}), "then": need} for kind, need in needs.items()]
    allowed = {each["action_name"]: each["allowed_decisions"] for each in request["review_configs"]}
    items = [
        _object(type={"enum": allowed.get(action["name"], [])}) | {"allOf": rules}
        for action in request["action_requests"]
    ]
    size = {"minItems": len(items), "maxItems": len(items)}
    return _object(decisions={"type": "array", "prefixItems": items, **size})


def _object(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties, "required": list(properties)}
