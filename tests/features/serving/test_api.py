"""A service of models, as its callers see it."""

import threading
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest
from openapi_spec_validator import validate

from vgd_kernel.model.errors import FlowError

TENSOR = {"name": "x", "shape": [2, 2], "datatype": "FP32", "data": [1, 2, 3, 4]}


pytestmark = pytest.mark.starts("python")  # adding a function tests it in a fresh process


def shout(row):
    return {"loud": row.upper()}


@pytest.fixture(scope="module")
def http(tmp_path_factory):
    from serving.graphs import network

    from vgd_kernel import ModelRegistry

    folder = tmp_path_factory.mktemp("served")
    (folder / "sum.onnx").write_bytes(network([[1], [10]]))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("VGD_STATE_DIR", str(folder))
        models = ModelRegistry()
    models.add(folder / "sum.onnx", "sum", features=["a", "b"])
    models.add(shout, "shout")
    with models.serve("sum", "shout") as service, client_of(service) as client:
        yield client


def client_of(service):
    return httpx.Client(base_url=service.url, timeout=120, verify=False)  # no CA file to read


def test_predict_takes_data_a_model_type_and_a_node_id(http):
    body = {"data": [1, 2], "model_type": "onnx", "node_id": "n1"}
    assert http.post("/predict", json=body).json() == {
        "model": "sum", "model_type": "onnx", "version": 1, "prediction": [21], "outputs": {},
        "node_id": "n1",
    }  # fmt: skip
    several = {"data": [{"b": 1, "a": 0}, [3, 0]], "model_type": "sum"}
    assert http.post("/predict", json=several).json()["prediction"] == [[10], [3]]


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("body", "status", "reason"),
    [
        ({"data": [1, 2, 3]}, 400, "expected 2: a, b"),
        ({"data": {"a": 1}}, 400, "is missing b"),
        ({"data": [1, "two"]}, 400, "type FP32"),
        ({"data": [1, None]}, 400, "no missing values"),
        ({"data": [1, 1e300]}, 400, "type FP32"),
        ({"data": []}, 400, "No data"),
        ({"date": [1, 2]}, 400, "unknown field `date`"),
        ({"data": [1, 2], "model_type": "sklearn"}, 400, "expected onnx"),
        ({"data": [1, 2], "model": ""}, 400, "sum (onnx), shout (python)"),
        ({"data": [1, 2], "model": "churn"}, 404, "sum or shout"),
        ({"data": [1, 2], "version": 9}, 404, "no version 9"),
        ({"data": [[1, 2]] * 10_001}, 413, "/jobs"),
        ({"data": 5, "model": "shout"}, 500, "AttributeError on line 2"),
    ],
)
def test_a_request_that_fails_says_why(http, body, status, reason):
    response = http.post("/predict", json={"model": "sum", **body})
    assert (response.status_code, reason in response.json()["error"]) == (status, True)


def test_size_and_nesting_have_limits(http):
    for depth in (20, 100_000):
        nested = b'{"model": "sum", "data": %b}' % (b"[" * depth + b"]" * depth)
        assert http.post("/predict", content=nested).status_code == 413
    assert http.post("/predict", content=iter([b" " * 2**20] * 17)).status_code == 413
    assert http.post("/predict", content=b"\xff{").status_code == 400


def test_the_open_inference_protocol_describes_server_and_models(http):
    assert http.get("/v2").json().keys() == {"name", "version", "extensions"}
    assert http.get("/v2/health/live").json()["live"] is http.get("/v2/health/ready").is_success
    assert http.get("/v2/models/sum/versions/1/ready").json() == {"name": "sum", "ready": True}
    assert http.get("/v2/models/sum").json() == {
        "name": "sum", "versions": ["1"], "platform": "onnx_onnxv1",
        "inputs": [{"name": "x", "datatype": "FP32", "shape": [-1, 2]}],
        "outputs": [{"name": "y", "datatype": "FP32", "shape": [-1, 1]}],
    }  # fmt: skip
    for path in ("churn", "churn/ready", "sum/versions/2/ready", "sum/versions/v", "sum/other"):
        response = http.get(f"/v2/models/{path}")
        assert (response.status_code, response.json().keys()) == (404, {"error"})


@pytest.mark.parametrize(
    "inputs",
    [
        [TENSOR],
        [{**TENSOR, "data": [[1, 2], [3, 4]]}],
        [
            {"name": "b", "shape": [2, 1], "datatype": "INT8", "data": [2, 4]},
            {"name": "a", "shape": [2], "datatype": "FP64", "data": [1, 3]},
        ],
    ],
)
def test_tensors_come_flat_nested_or_by_column(http, inputs):
    assert http.post("/v2/models/sum/infer", json={"id": "42", "inputs": inputs}).json() == {
        "model_name": "sum", "model_version": "1", "id": "42",
        "outputs": [{"name": "y", "datatype": "FP32", "shape": [2, 1], "data": [21, 43]}],
    }  # fmt: skip


@pytest.mark.parametrize(
    "change",
    [
        {"inputs": [{**TENSOR, "shape": [10**12, 2]}]},
        {"inputs": [{**TENSOR, "datatype": "fp32"}]},
        {"inputs": [{**TENSOR, "datatype": "UINT8", "data": [1, 2, 3, 256]}]},
        {"inputs": [TENSOR, TENSOR]},
        {"outputs": [{"name": "z"}]},
    ],
)
def test_a_tensor_that_is_not_what_it_says_is_refused(http, change):
    response = http.post("/v2/models/sum/infer", json={"inputs": [TENSOR], **change})
    assert (response.status_code, response.json().keys()) == (400, {"error"})


def test_objects_leave_as_json_in_a_tensor_of_bytes(http):
    text = {"name": "text", "shape": [1], "datatype": "BYTES", "data": ["ä"]}
    (output,) = http.post("/v2/models/shout/infer", json={"inputs": [text]}).json()["outputs"]
    assert (output["datatype"], output["data"]) == ("BYTES", ['{"loud":"Ä"}'])


def test_a_job_works_in_the_background_and_its_result_is_fetched(http):
    rows = [[number, 0] for number in range(600)]
    started = http.post("/jobs", json={"model": "sum", "data": rows})
    address = started.headers["location"]
    job = http.get(address, params={"wait_s": 60}).json()
    assert (started.status_code, job["state"], job["done"]) == (202, "succeeded", 600)
    assert job["result"]["prediction"] == [[number] for number in range(600)]
    assert (http.delete(address).status_code, http.get(address).status_code) == (200, 404)
    failing = http.post("/jobs", json={"model": "sum", "data": [*rows, [1]]}).headers["location"]
    assert "in rows 513 to 601" in http.get(failing, params={"wait_s": 60}).json()["error"]


def test_health_metrics_and_openapi_are_there(http):
    http.post("/predict", json={"model": "shout", "data": "a"})
    assert http.get("/health").json() == {"status": "ok"}
    metrics = http.get("/metrics").text
    assert 'vgd_model_request_seconds_count{model="shout",version="1"}' in metrics
    assert 'vgd_model_replicas{model="sum",version="1"} 1.0' in metrics
    document = http.get("/openapi.json").json()
    validate(document)
    assert "16 MiB" in document["info"]["description"]


def test_without_a_token_pages_of_elsewhere_are_refused(http):
    for headers in ({"Origin": "http://example.org"}, {"Host": "example.org"}):
        assert http.get("/models", headers=headers).status_code == 403


def test_with_a_token_only_probes_get_by_without_it(models):
    with models.serve("sum", token="open sesame") as service, client_of(service) as client:
        assert client.get("/health").is_success
        for token, status in (("open sesame", 200), ("open", 401)):
            headers = {"Authorization": f"Bearer {token}"}
            assert client.get("/metrics", headers=headers).status_code == status
        assert client.post("/predict", json={"data": [1, 2]}).status_code == 401
        with pytest.raises(FlowError, match="Cannot listen"):
            models.serve("sum", port=httpx.URL(service.url).port)


def test_versions_are_switched_and_split_while_requests_run(models, tmp_path):
    models.use("sum", 1)
    models.add("double.onnx", "sum")
    with models.serve("sum") as service, client_of(service) as client:
        asking = threading.Barrier(4, timeout=120)

        def ask():
            answer = client.post("/predict", json={"data": [1, 0]}).raise_for_status().json()
            assert answer["prediction"] == [answer["version"]]
            return answer["version"]

        def ask_until_switched():
            assert ask() == 1
            asking.wait()
            while ask() == 1:
                pass

        with ThreadPoolExecutor(3) as threads:
            callers = [threads.submit(ask_until_switched) for _ in range(3)]
            asking.wait()
            models.use("sum", 2)
            for caller in callers:
                caller.result()
        models.use("sum", {1: 3, 2: 1})
        assert [ask() for _ in range(20)].count(2) == 5

        (tmp_path / "broken.py").write_text("1 / 0\ndef predict(row): ...")
        models.add("broken.py", "sum")
        with pytest.raises(FlowError, match="ZeroDivisionError on line 1"):
            models.use("sum", 3)
        assert ask() in (1, 2)


@pytest.mark.exhaustive
def test_an_added_version_can_be_used(models):
    added = models.add("double.onnx", "sum")
    assert models.use("sum", added) == models.use("sum", added.version) != models.use("sum", 1)
