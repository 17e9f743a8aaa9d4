"""Warns when the body of an HTTP error response is about to be taken for a table."""

from vgd_kernel.model import Context, Message


def http_error_warnings(msg: Message) -> list[str]:
    """Return the warning for a message with an error status, unless an earlier step gave it."""
    status = msg.get("statusCode")
    # only *http request* sets responseUrl; a flow sets statusCode for its own responses too
    if not (isinstance(status, int) and status >= 400 and "responseUrl" in msg):
        return []
    text = (
        f"This table comes from a response with the HTTP status {status}. To stop the flow "
        'instead, turn on "Fail on an error status" in "http request", or use "read api".'
    )
    earlier = msg.get("warnings")
    earlier = earlier if isinstance(earlier, list) else []
    if text in earlier:
        return []
    msg["warnings"] = [*earlier, text]  # a report prints them
    return [text]


def warn_of_http_error(ctx: Context, msg: Message) -> None:
    for text in http_error_warnings(msg):
        ctx.log(text, level="warn")
