"""Size-limited JSON request and response bodies, using msgspec, which is several times faster."""

from __future__ import annotations

import asyncio
from typing import Annotated, Any, TypeVar

import msgspec
from starlette.requests import Request
from starlette.responses import Response

from vgd_kernel.features.serving.errors import DataError, TooLargeError, brief
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system import http

BodyT = TypeVar("BodyT")

MAX_BODY_BYTES = 16 * 2**20
MAX_ROWS = 10_000
MAX_JOB_ROWS = 1_000_000
BODY_LIMIT_S = 60.0


class PredictRequest(msgspec.Struct, forbid_unknown_fields=True):
    """Data for a model."""

    data: Annotated[Any, msgspec.Meta(description="One row, or a list of rows.")]
    model: Annotated[
        str, msgspec.Meta(description="The model name, if several models are served.")
    ] = ""
    model_type: Annotated[
        str, msgspec.Meta(description="onnx, sklearn, python, huggingface, or a model's name.")
    ] = ""
    node_id: Annotated[
        str, msgspec.Meta(max_length=200, description="The requester; echoed in the response.")
    ] = ""
    version: Annotated[int, msgspec.Meta(ge=0, description="0 selects the active version.")] = 0


class PredictResponse(msgspec.Struct):
    """The first output of the model as prediction, the others by name; lists for several rows."""

    model: str
    model_type: str
    version: int
    prediction: Any
    outputs: dict[str, Any]
    node_id: str


async def read(request: Request, kind: type[BodyT]) -> BodyT:
    """Parse a request's body as JSON, regardless of its content type.

    Raises:
        DataError: It is too large, too slow, or does not match ``kind``.
    """
    length = request.headers.get("content-length")
    try:
        async with asyncio.timeout(BODY_LIMIT_S):
            body = await http.read_all(request.receive, MAX_BODY_BYTES, length)
    except TimeoutError:
        body = None
    except http.TooLargeError:
        text = "The request is larger than 16 MiB. Split the rows across several requests."
        raise TooLargeError(text) from None
    if body is None:
        raise DataError(f"The request was not fully received within {BODY_LIMIT_S:g} s.")
    try:
        return msgspec.json.decode(body.removeprefix(b"\xef\xbb\xbf"), type=kind)
    except RecursionError:
        raise TooLargeError("The request is nested too deeply; expected rows.") from None
    except ValueError as error:
        raise DataError(
            f"Could not parse the request: {brief(error)}. Send UTF-8 JSON as described at /docs."
        ) from None


def json_response(
    content: Any, status: int = 200, headers: dict[str, str] | None = None
) -> Response:
    """Return a JSON response; NaN becomes null.

    Raises:
        FlowError: A model's output is not JSON serializable.
    """
    try:
        return Response(msgspec.json.encode(content), status, headers, "application/json")
    except (TypeError, ValueError) as error:
        raise FlowError(f"The model's output is not JSON serializable: {brief(error)}.") from None


def documented(request: type, response: type | None = None) -> dict[str, Any]:
    """Return the OpenAPI description of an operation's bodies; see `components` for schemas."""

    def content(kind: type) -> dict[str, Any]:
        return {"application/json": {"schema": {"$ref": f"#/components/schemas/{kind.__name__}"}}}

    responses = {"responses": {"200": {"content": content(response)}}} if response else {}
    return {"requestBody": {"required": True, "content": content(request)}, **responses}


def components(*kinds: type) -> dict[str, Any]:
    return msgspec.json.schema_components(kinds, ref_template="#/components/schemas/{name}")[1]
