"""Model serving: a registry of trained model versions, and inference for flows and over HTTP.

A *row* is one input to predict: a list of numbers, an object of features or a string. Every kind of
model is a function from a list of rows to named outputs with one value per row, all plain data. The
rows of many requests can therefore form one batch, which runs in a thread, a sandbox or a Dask
worker alike.

- `registry`, `versions`: files by content hash, and their versions. `registration` adds them;
  `mlflow_exchange` and `mlflow_files` import and export them. `notebook` collects the code
  that an estimator holds, `stored_code` keeps it in the file, and `trial_load` tests the result.
- `loading`: loads a file with `onnx_model`, `sklearn_model`, `function_model`, `huggingface_model`
  or `pipeline_model`. `huggingface_files` chooses between the last two. `rows` converts the data.
  `protobuf` reads what ONNX Runtime does not expose of a file.
- `predictor`: the active versions. `batching`: one queue per version. `scaling`: its replica count.
  `replicas`, `dask_replicas`: where the replicas run. `row_errors`: finds the rejected rows.
- `launcher`, `http_server`, `api`, `open_inference`, `jobs`: the HTTP service.
- `shipping`: the server sends model files to a worker, by hash, before a flow starts there.
  `shipped_files`: the worker deletes those that it no longer needs.
- `records`: a revision's versions, which `recorder` keeps for a server. `usage`: where they run.
- `nodes`: *predict*, which calls `service`, or a remote service through `remote`.
  `table_step` adds its predictions to a table, and `table_parts` to the parts of one on Dask.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("ai", "deployments", "documents", "tables"),
    public=("notebook:ModelRegistry",),
)
