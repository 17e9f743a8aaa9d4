"""Parameter help for form labels that read as a sentence only together with their input."""

from __future__ import annotations

_BY_LABEL = {
    "Property msg": "The message property to use",
    "Topic is msg": "The message property that contains the topic",
    "Key is msg": "The message property that contains the key",
    "Key from msg": "The message property that contains the key",
    "Time is msg": "The message property that contains the time",
    "Output to msg": "The message property that receives the result",
    "Append msg": "The message property to append to the command",
    "Copy object key to msg": "The message property that receives the object key",
    "Reset when msg.payload equals": "The payload that resets the node",
    "Store answer in": "The property that receives the answer",
    "Combine each": "The property to combine",
    "To create": "The type of the result",
    "Join with": "The separator",
    "Reduce with": "The expression that reduces the sequence",
    "And every subsequent message": "After the first result, send one for every further message",
    "After a number of messages": "Send the result after this many messages",
    "After a timeout following the first message (seconds)": (
        "Send the result this many seconds after the first message"
    ),
    "After (seconds)": "The delay in seconds",
    "Split strings and buffers using": "The separator for strings and buffers",
    "Keep rows that match": "Whether a row must match all conditions or any",
    "Define with": "How the value is specified",
    "Match by": "How the condition is specified",
    "Compared with": "The value to compare with",
    "Better is": "The direction to optimize",
    "Budget per": "The budget period",
    "Ask for": "What to request",
    "Listens to": "The nodes to monitor",
    "Receives from": "The nodes to receive from",
    "Sends to": "The nodes to send to",
    "Columns from": "The column whose values become column names",
    "Or country column": "The country column, instead of coordinates",
    "Keys from": "The source of the keys",
    "Input from": "The start of the input range",
    "Input to": "The end of the input range",
    "Output from": "The start of the output range",
    "Output to": "The end of the output range",
    "Output as": "The output format",
    "Attach tables as": "The file format of attached tables",
    "Listen for": "The kind of message to receive",
    "Send a": "The kind of message to send",
    "Send and receive": "Send and receive the entire message instead of its payload",
}
_BY_FIELD = {
    ("switch", "checkall"): "Test every condition. If False, stop at the first match",
    ("rbe", "gap"): "The threshold for a change",
    ("exec", "useSpawn"): "Stream the output while the command runs",
    ("trigger", "bytopic"): "Whether each topic has its own timer",
    ("sort", "targetType"): "What to sort",
}


def label_help(type: str, key: str, label: str) -> str:
    """Return the first sentence of a field's help, without its period."""
    label = label.rstrip(".")
    return _BY_FIELD.get((type, key)) or _BY_LABEL.get(label, label)
