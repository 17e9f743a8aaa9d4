"""The model service's FastAPI application: routes, authentication and Prometheus metrics."""

import asyncio
import dataclasses
import time
from collections.abc import Iterable, Iterator, Mapping
from importlib import metadata
from typing import Annotated, Any

import msgspec
from fastapi import FastAPI, Query, Request, Response
from fastapi.exceptions import RequestValidationError
from prometheus_client import (
    CONTENT_TYPE_LATEST,
    CollectorRegistry,
    Counter,
    Histogram,
    generate_latest,
)
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector
from starlette.exceptions import HTTPException
from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Receive, Scope, Send

from vgd_kernel.features.serving import open_inference
from vgd_kernel.features.serving.batching import MAX_WAITING_ROWS, Batcher
from vgd_kernel.features.serving.errors import (
    BusyError,
    DataError,
    TooLargeError,
    UnknownModelError,
    brief,
)
from vgd_kernel.features.serving.jobs import MAX_JOBS, MAX_RUNNING, Jobs
from vgd_kernel.features.serving.metrics import ERRORS, JOBS, OF_BATCHERS, REQUESTS
from vgd_kernel.features.serving.model import OnError
from vgd_kernel.features.serving.open_inference import InferenceRequest
from vgd_kernel.features.serving.predictor import Predictor
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.row_errors import predict_each
from vgd_kernel.features.serving.rows import (
    MAX_DEPTH,
    Outputs,
    Rows,
    plain,
    prediction_of,
    rows_of,
)
from vgd_kernel.features.serving.versions import Version
from vgd_kernel.model.errors import FlowError, PeerError, VgdError
from vgd_kernel.system import http, http_access
from vgd_kernel.system.tasks import wait_for_event

MAX_BODY_BYTES = 16 * 2**20
MAX_ROWS = 10_000
MAX_JOB_ROWS = 1_000_000
BODY_LIMIT_S = 60.0


_VERSION = metadata.version("visualgriddev")

LIMITS = (
    f"A request can have at most {MAX_BODY_BYTES >> 20} MiB, {MAX_DEPTH} levels of "
    f"nesting and {MAX_ROWS:,} rows, and a job at most {MAX_JOB_ROWS:,} rows "
    f"(otherwise 413). At most {MAX_WAITING_ROWS:,} rows can be queued per version, and "
    f"{MAX_RUNNING} jobs can run at once (otherwise 503). The last {MAX_JOBS} jobs are retained "
    "in memory for an hour."
)

_STATUSES = (
    (TooLargeError, 413),
    (DataError, 400),
    (UnknownModelError, 404),
    ((BusyError, PeerError), 503),
)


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
    per_row: Annotated[
        OnError | None,
        msgspec.Meta(
            description="Each item of data is one row, and whether to go on after a rejected row. "
            "The response then has errors by row index, and a classifier's classes."
        ),
    ] = None


class PredictResponse(msgspec.Struct):
    """The first output of the model as prediction, the others by name; lists for several rows."""

    model: str
    model_type: str
    version: int
    prediction: Any
    outputs: dict[str, Any]
    node_id: str


async def read_body[BodyT](request: Request, kind: type[BodyT]) -> BodyT:
    """Parse a body as JSON, whatever its content type, with msgspec, which is much faster.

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


class _Routes:
    """The route handlers; their docstrings appear in the OpenAPI document."""

    def __init__(self, predictors: Mapping[str, Predictor], registry: Registry, jobs: Jobs) -> None:
        self._predictors = predictors
        self._registry = registry
        self._jobs = jobs
        self._metrics = Metrics(predictors.values(), jobs)

    async def predict(self, request: Request) -> Response:
        """Predict one row or several. Requests that arrive together are run as one batch."""
        body = await read_body(request, PredictRequest)
        batcher = await self._batcher_for(body)
        if body.per_row:
            return await self._predict_each(batcher, body, body.per_row)
        rows, is_single = rows_of(plain(body.data), batcher.version.signature)
        result = prediction_of(batcher.version, await self._run(batcher, rows), is_single=is_single)
        fields = result.model, result.model_type, result.version, result.prediction, result.outputs
        return json_response(PredictResponse(*fields, body.node_id))

    async def start_job(self, request: Request) -> Response:
        """Predict in the background. Fetch the result from the address in `Location`."""
        body = await read_body(request, PredictRequest)
        if body.per_row:
            raise DataError("A job does not support per_row. Remove it, or use /predict.")
        data = await asyncio.to_thread(plain, body.data)
        batcher = await self._batcher_for(body)
        rows, is_single = rows_of(data, batcher.version.signature)
        _check_count(rows, MAX_JOB_ROWS, "Split them into several jobs.")
        job = self._jobs.start(batcher, rows, node_id=body.node_id, is_single=is_single)
        return json_response(job.to_json(), 202, {"Location": f"/jobs/{job.id}"})

    async def job(self, id: str, wait_s: Annotated[float, Query(ge=0, le=60)] = 0) -> Response:
        """Return a job's progress and `result` or `error`; wait up to `wait_s` for it."""
        job = self._jobs.get(id)
        await wait_for_event(job.ended, wait_s)
        return json_response(job.to_json())

    async def remove_job(self, id: str) -> Response:
        """Cancel a job, or drop its result."""
        return json_response({"id": id, "state": (await self._jobs.remove(id)).state})

    async def health(self) -> Response:
        """Return `ok` if all selected versions are active, and otherwise `degraded`."""
        is_degraded = any(each.problem for each in self._predictors.values())
        return json_response({"status": "degraded" if is_degraded else "ok"})

    async def models(self) -> Response:
        """List each model's versions with their traffic shares, replicas and any problem."""
        return json_response([_status(each) for each in self._predictors.values()])

    async def metrics(self) -> Response:
        return Response(self._metrics.text(), media_type=CONTENT_TYPE_LATEST)

    async def server_metadata(self) -> Response:
        return json_response({"name": "visualgriddev", "version": _VERSION, "extensions": []})

    async def server_ready(self) -> Response:
        """Report that the server is ready; it listens only after its models are loaded."""
        return json_response({"live": True, "ready": True})

    async def model_metadata(self, name: str, request: Request) -> Response:
        self._predictor(name)
        version = await asyncio.to_thread(self._registry.version, name, _number(request))
        versions = await asyncio.to_thread(self._registry.versions, name)
        return json_response(open_inference.metadata(version, versions))

    async def model_ready(self, name: str, request: Request) -> Response:
        """Report whether a model is ready, loading an inactive version if necessary."""
        predictor = self._predictor(name)
        try:
            if number := _number(request):
                await predictor.choose(number)
        except UnknownModelError:
            raise
        except VgdError as error:
            return json_response({"name": name, "ready": False, "error": str(error)}, 400)
        return json_response({"name": name, "ready": True})

    async def infer(self, name: str, request: Request) -> Response:
        body = await read_body(request, InferenceRequest)
        batcher = await self._predictor(name).choose(_number(request))
        outputs = await self._run(batcher, open_inference.rows_in(body, batcher.version))
        return json_response(open_inference.response(body, batcher.version, outputs))

    async def handle_error(self, request: Request, error: Exception) -> Response:
        """Convert any failure to an Open Inference Protocol error response."""
        status = next((code for kind, code in _STATUSES if isinstance(error, kind)), 500)
        text, headers = str(error), {"Retry-After": "1"} if status == 503 else {}
        if isinstance(error, HTTPException):
            status, headers = error.status_code, dict(error.headers or {})
            text = f"{error.detail}: {request.method} {request.url.path[:200]}. See /docs."
        elif isinstance(error, RequestValidationError):
            first = error.errors()[0]
            status, text = 400, f"{first['loc'][-1]}: {first['msg']}."
        self._metrics.failed(status)
        return json_response({"error": text.encode(errors="replace").decode()}, status, headers)

    async def _run(self, batcher: Batcher, rows: Rows) -> Outputs:
        _check_count(rows, MAX_ROWS, "Send them to /jobs.")
        started_s = time.perf_counter()
        outputs = await batcher.run(rows)
        self._metrics.succeeded(batcher.version, time.perf_counter() - started_s)
        return outputs

    async def _predict_each(
        self, batcher: Batcher, body: PredictRequest, on_error: OnError
    ) -> Response:
        if not isinstance(body.data, list):
            raise DataError("With per_row, data must be a list of rows.")
        _check_count(body.data, MAX_ROWS, "Split them across several requests.")
        started_s = time.perf_counter()
        result = await predict_each(batcher, plain(body.data), on_error)
        self._metrics.succeeded(batcher.version, time.perf_counter() - started_s)
        return json_response(dataclasses.asdict(result) | {"node_id": body.node_id})

    def _predictor(self, name: str) -> Predictor:
        if name not in self._predictors:
            raise UnknownModelError(
                f"The model {name[:80]!r} is not served here; expected "
                f"{' or '.join(self._predictors)}."
            )
        return self._predictors[name]

    async def _batcher_for(self, body: PredictRequest) -> Batcher:
        """Return the batcher for a request, whose ``model_type`` is a model's kind or name."""
        name, kind = body.model, body.model_type
        if kind in self._predictors and name in ("", kind):
            name, kind = kind, ""
        if not name:
            names = [n for n, p in self._predictors.items() if not kind or kind in _kinds(p)]
            if len(names) != 1:
                served = (f"{n} ({', '.join(_kinds(p))})" for n, p in self._predictors.items())
                raise DataError(
                    f"{len(names)} models match the model_type {kind[:80]!r}. Set model to one "
                    f"of: {', '.join(served)}."
                )
            name = names[0]
        batcher = await self._predictor(name).choose(body.version)
        if kind and kind not in _kinds(self._predictors[name]):
            raise DataError(
                f"The model_type {kind[:80]!r} does not match; expected "
                f"{batcher.version.recipe.kind} for {name}."
            )
        return batcher


def make_app(
    predictors: Mapping[str, Predictor], registry: Registry, jobs: Jobs, token: str = ""
) -> FastAPI:
    """Return the application for some loaded models; see `AuthMiddleware` for the token."""
    routes = _Routes(predictors, registry, jobs)
    app = FastAPI(title="VisualGridDev models", version=_VERSION, description=LIMITS)
    app.post("/predict", openapi_extra=documented(PredictRequest, PredictResponse))(routes.predict)
    app.post("/jobs", status_code=202, openapi_extra=documented(PredictRequest))(routes.start_job)
    app.get("/jobs/{id}")(routes.job)
    app.delete("/jobs/{id}")(routes.remove_job)
    app.get("/health")(routes.health)
    app.get("/models")(routes.models)
    app.get("/metrics", response_class=Response)(routes.metrics)
    protocol: dict[str, Any] = {"tags": ["Open Inference Protocol"]}
    app.get("/v2", **protocol)(routes.server_metadata)
    app.get("/v2/health/live", name="server_live", **protocol)(routes.server_ready)
    app.get("/v2/health/ready", **protocol)(routes.server_ready)
    version = {"name": "version", "in": "path", "required": True, "schema": {"type": "string"}}
    for path, extra in (
        ("/v2/models/{name}", {}),
        ("/v2/models/{name}/versions/{version}", {"parameters": [version]}),
    ):
        app.get(path, openapi_extra=extra, **protocol)(routes.model_metadata)
        app.get(f"{path}/ready", openapi_extra=extra, **protocol)(routes.model_ready)
        extra_of_post = extra | documented(InferenceRequest)
        app.post(f"{path}/infer", openapi_extra=extra_of_post, **protocol)(routes.infer)
    for kind in (VgdError, HTTPException, RequestValidationError):
        app.add_exception_handler(kind, routes.handle_error)
    app.add_middleware(AuthMiddleware, token=token)
    _complete(app, has_token=bool(token))
    return app


def _complete(app: FastAPI, *, has_token: bool) -> None:
    """Add the schemas that FastAPI cannot infer to its lazily generated OpenAPI document."""
    generate = app.openapi

    def openapi() -> dict[str, Any]:
        document = generate()
        parts = document.setdefault("components", {})
        schemas = components(PredictRequest, PredictResponse, InferenceRequest)
        parts.setdefault("schemas", {}).update(schemas)
        if has_token:
            parts["securitySchemes"] = {"token": {"type": "http", "scheme": "bearer"}}
            document["security"] = [{"token": []}]
        return document

    app.openapi = openapi  # type: ignore[method-assign]  # FastAPI's documented way


def _status(predictor: Predictor) -> dict[str, Any]:
    versions = [
        {"version": number, "share": predictor.traffic.get(number, 0), "replicas": each.replicas}
        for number, each in sorted(predictor.batchers.items())
    ]
    return {"model": predictor.name, "versions": versions, "problem": predictor.problem}


def _kinds(predictor: Predictor) -> set[str]:
    return {batcher.version.recipe.kind for batcher in predictor.batchers.values()}


def _number(request: Request) -> int:
    """Return the version in the path, 0 when there is none."""
    text = request.path_params.get("version")
    if text is not None and not (text.isdecimal() and len(text) < 10 and int(text)):
        raise UnknownModelError(f"Invalid version {text[:40]!r}; expected a positive integer.")
    return int(text or 0)


def _check_count(rows: Rows, limit: int, advice: str) -> None:
    if len(rows) > limit:
        raise TooLargeError(f"Got {len(rows):,} rows; the limit is {limit:,}. {advice}")


_BUCKETS_S = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 2.5, 10, 60)


class Metrics(Collector):
    """Prometheus collector: counts requests, and reads the batchers' gauges on each scrape."""

    def __init__(self, predictors: Iterable[Predictor], jobs: Jobs) -> None:
        self._predictors = tuple(predictors)
        self._jobs = jobs
        self._registry = CollectorRegistry()
        self._registry.register(self)
        self._durations = Histogram(
            REQUESTS.name, REQUESTS.sentence, REQUESTS.labels,
            buckets=_BUCKETS_S, registry=self._registry,
        )  # fmt: skip
        self._errors = Counter(ERRORS.name, ERRORS.sentence, ERRORS.labels, registry=self._registry)

    def succeeded(self, version: Version, duration_s: float) -> None:
        self._durations.labels(version.name, version.version).observe(duration_s)

    def failed(self, status: int) -> None:
        self._errors.labels(status).inc()

    def text(self) -> bytes:
        return generate_latest(self._registry)

    def collect(self) -> Iterator[Metric]:
        for row in OF_BATCHERS:
            name = row.name.removeprefix("vgd_model_").removesuffix("_total")
            family = CounterMetricFamily if row.kind == "counter" else GaugeMetricFamily
            metric = family(row.name, row.sentence, labels=row.labels)
            for predictor in self._predictors:
                for number, batcher in predictor.batchers.items():
                    metric.add_metric((predictor.name, str(number)), getattr(batcher, name))
            yield metric
        yield GaugeMetricFamily(JOBS.name, JOBS.sentence, value=self._jobs.running)


OPEN_PATHS = frozenset({"/health", "/v2/health/live", "/v2/health/ready", "/docs", "/openapi.json"})
"""Health probes send no token, and the docs page is where users enter theirs."""


class AuthMiddleware:
    """ASGI middleware that authenticates requests.

    With a token, requests must present it. Without one, only the owner is admitted.
    """

    def __init__(self, app: ASGIApp, token: str) -> None:
        self._app = app
        self._access = http_access.Access(token=token, limits_guesses=False)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        refusal = (
            None
            if scope["path"] in OPEN_PATHS
            else self._access.refusal(http_access.Request(scope))
        )
        if refusal is None:
            await self._app(scope, receive, send)
        elif refusal.status == 401:
            error = "Missing or invalid token. Send the header Authorization: Bearer TOKEN"
            await JSONResponse({"error": error}, 401, {"WWW-Authenticate": "Bearer"})(
                scope, receive, send
            )
        else:
            error = f"{refusal.text} To give this service a token, start it with --token-file."
            await JSONResponse({"error": error}, 403)(scope, receive, send)
