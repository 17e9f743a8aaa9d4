"""Trained models: a registry of versions, and what runs them for flows and over HTTP.

A *row* is one case to predict: a list of numbers, an object of features, a text. Every kind of
model is a function from a list of rows to named outputs with one value for each row, all plain
data. So the rows of many requests form one batch, and a batch can go to a thread, a sandbox or a
Dask worker alike.

- `registry` and `versions`: files by content hash, and their versions. `adding`, `mlflow_exchange`
  and `mlflow_files` import and export them.
- `loading`: a file as a function, by `onnx_model`, `sklearn_model`, `function_model` or
  `hub_model`. `rows` and `tensors` convert the data.
- `predictor`: the versions in use. `batching`: one queue for each version. `scaling`: how many
  replicas it needs. `replicas` and `dask_replicas`: where they run.
- `http_server`, `api`, `open_inference`, `gate`, `jobs` and `exporter`: the HTTP service.
- `shipping`: the server sends model files to a worker, by hash, before a flow starts there.
- `nodes`: *predict*, which asks `service`, or a service elsewhere through `remote`.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("documents", "tables"),
    exports=("registry", "shipping"),
    public=("notebook:ModelRegistry",),
)
