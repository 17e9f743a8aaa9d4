"""Import from and export to MLflow: a model's folder, or a tracking server by its REST API."""

import re
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import httpx
import msgspec

from vgd_kernel.features.serving.errors import brief
from vgd_kernel.features.serving.mlflow_files import Imported, files_of, read_model
from vgd_kernel.features.serving.registration import MAX_FILE_BYTES, add_content, read_file
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.trial_load import check_elsewhere
from vgd_kernel.features.serving.versions import Version
from vgd_kernel.model.errors import FlowError, RequestError
from vgd_kernel.system.http import httpx_tls, limited

EXPERIMENT = "VisualGridDev"
"""Holds a run for each exported version, since MLflow keeps files and metrics with runs."""

_URI = re.compile(r"models:/(?P<name>[^/@]+)(?:/(?P<version>\d+|latest)|@(?P<alias>[^/@]+))?")


def import_model(
    registry: Registry,
    source: str,
    environment: Mapping[str, str],
    *,
    name: str = "",
    server: str = "",
    trust: tuple[str, ...] = (),
) -> Version:
    """Add a model's folder, ``models:/NAME/VERSION`` or ``models:/NAME@ALIAS``, with its metrics.

    Raises:
        VgdError: The model is unavailable or invalid.
    """
    if uri := _URI.fullmatch(source):
        with _client(server or environment.get("MLFLOW_TRACKING_URI", ""), environment) as client:
            model, source = _Server(client).download(uri, trust)
        name = name or uri["name"]
    elif (folder := Path(source).expanduser()).is_dir():
        model = read_model(lambda file: read_file(folder / file), trust)
        name = name or folder.resolve().name
    else:
        raise FlowError(
            f"Invalid source {source!r}; expected an MLflow model folder, models:/NAME/VERSION or "
            "models:/NAME@ALIAS."
        )
    version = add_content(
        registry, name, model.content, model.recipe,
        source=source, metrics=model.metrics, features=model.features,
    )  # fmt: skip
    check_elsewhere(registry, version)
    return version


def export_model(
    registry: Registry, version: Version, target: str, environment: Mapping[str, str]
) -> str:
    """Write a version to a new folder, or register it on a server; return its MLflow URI.

    Raises:
        VgdError: The folder is not empty, or the server refuses.
    """
    files = files_of(version, registry.read(version))
    target = target or environment.get("MLFLOW_TRACKING_URI", "")
    if not target or "://" in target:
        with _client(target, environment) as client:
            return _Server(client).upload(version, files)
    folder = Path(target).expanduser()
    try:
        folder.mkdir(parents=True, exist_ok=True)
        if any(folder.iterdir()):
            raise FlowError(f"{folder} is not empty. Choose a new folder for the model.")
        for name, content in files.items():
            (folder / name).write_bytes(content)
    except OSError as error:
        raise FlowError(f"Could not write {folder}: {error.strerror}.") from None
    return str(folder)


def _client(url: str, environment: Mapping[str, str]) -> httpx.Client:
    """Return an HTTP client that authenticates with MLflow's environment variables."""
    if not re.match(r"https?://[\w\[]", url):
        raise FlowError(
            f"Invalid MLflow server {url!r}. Specify a URL such as http://127.0.0.1:5000, or set "
            "MLFLOW_TRACKING_URI."
        )
    token, user, password = (
        environment.get(f"MLFLOW_TRACKING_{name}", "") for name in ("TOKEN", "USERNAME", "PASSWORD")
    )
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    auth, tls = (user, password) if user else None, httpx_tls()
    try:
        return httpx.Client(base_url=url, headers=headers, auth=auth, timeout=120, verify=tls)
    except httpx.InvalidURL as error:
        raise FlowError(f"Invalid MLflow server URL: {error}.") from None


class _Server:
    """A tracking server; see https://mlflow.org/docs/latest/api_reference/rest-api.html."""

    def __init__(self, client: httpx.Client) -> None:
        self._client = client

    def download(self, uri: re.Match[str], trust: tuple[str, ...]) -> tuple[Imported, str]:
        name = uri["name"]
        if uri["alias"]:
            entry = self._get("registered-models/alias", name=name, alias=uri["alias"])
        elif uri["version"] not in (None, "latest"):
            entry = self._get("model-versions/get", name=name, version=uri["version"])
        else:
            model = self._get("registered-models/get", name=name)["registered_model"]
            if not model.get("latest_versions"):
                raise FlowError(f"The model {name} has no versions on the MLflow server.")
            entry = {
                "model_version": max(model["latest_versions"], key=lambda v: int(v["version"]))
            }
        number, run = entry["model_version"]["version"], entry["model_version"].get("run_id")

        def read(file: str) -> bytes:
            query = {"name": name, "version": number, "path": file}
            return self._request("GET", "model-versions/get-artifact", params=query)

        imported = read_model(read, trust)
        data = self._get("runs/get", run_id=run)["run"].get("data", {}) if run else {}
        for metric in data.get("metrics", ()):
            if isinstance(metric.get("value"), int | float):  # NaN arrives as a string
                imported.metrics[metric["key"]] = metric["value"]
        return imported, f"models:/{name}/{number}"

    def upload(self, version: Version, files: Mapping[str, bytes]) -> str:
        now_ms = int(time.time() * 1000)
        self._create("experiments/create", EXPERIMENT)
        experiment = self._get("experiments/get-by-name", experiment_name=EXPERIMENT)["experiment"]
        if not experiment["artifact_location"].startswith("mlflow-artifacts:"):
            raise FlowError(
                "This MLflow server does not accept artifacts (--no-serve-artifacts). Export to a "
                "folder, and log it with the MLflow client."
            )
        run = self._post(
            "runs/create", experiment_id=experiment["experiment_id"], start_time=now_ms,
            run_name=f"{version.name}-{version.version}",
        )["run"]["info"]  # fmt: skip
        folder = httpx.URL(run["artifact_uri"]).path.strip("/")
        for name, content in files.items():
            path = f"api/2.0/mlflow-artifacts/artifacts/{folder}/model/{name}"
            self._request("PUT", path, content=content)
        metrics = [{"key": k, "value": v, "timestamp": now_ms} for k, v in version.metrics.items()]
        self._post("runs/log-batch", run_id=run["run_id"], metrics=metrics)
        self._post("runs/update", run_id=run["run_id"], status="FINISHED", end_time=now_ms)
        self._create("registered-models/create", version.name)
        fields = "version", "sha256", "added_by"
        tags = [{"key": f"vgd.{name}", "value": str(getattr(version, name))} for name in fields]
        created = self._post(
            "model-versions/create", name=version.name, source=f"{run['artifact_uri']}/model",
            run_id=run["run_id"], tags=tags,
        )  # fmt: skip
        return f"models:/{version.name}/{created['model_version']['version']}"

    def _create(self, method: str, name: str) -> None:
        try:
            self._post(method, name=name)
        except RequestError as error:
            if error.code != "RESOURCE_ALREADY_EXISTS":
                raise

    def _get(self, method: str, **query: str) -> Any:
        return _object(self._request("GET", f"api/2.0/mlflow/{method}", params=query), strict=True)

    def _post(self, method: str, **body: Any) -> Any:
        return _object(self._request("POST", f"api/2.0/mlflow/{method}", json=body), strict=True)

    def _request(self, verb: str, path: str, **request: Any) -> bytes:
        where = f"The MLflow server at {self._client.base_url.netloc.decode()}"
        too_large = RequestError(f"{where} sent a file larger than 2 GiB.")
        try:
            with self._client.stream(verb, path, **request) as response:
                body = b"".join(limited(response.iter_bytes(), MAX_FILE_BYTES, too_large))
        except httpx.HTTPError as error:
            raise RequestError(f"{where} cannot be reached: {brief(error)}.") from None
        if response.status_code != 200:
            refusal = _object(body, strict=False)
            reason = refusal.get("message") or response.reason_phrase
            code = str(refusal.get("error_code", ""))
            raise RequestError(f"{where} returned {response.status_code}: {reason}", code=code)
        return body


def _object(body: bytes, *, strict: bool) -> dict[str, Any]:
    """Parse a JSON object; for anything else, raise if ``strict`` or return an empty dict."""
    try:
        return msgspec.json.decode(body, type=dict[str, Any])
    except ValueError:
        if strict:
            raise RequestError(
                "The server did not return JSON. Check that it is an MLflow tracking server."
            ) from None
        return {}
