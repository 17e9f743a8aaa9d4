"""The predict node: runs a trained model on a message's payload."""

import asyncio
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any, ClassVar, Literal, cast
from urllib.parse import urlsplit

from pydantic import Field

from vgd_kernel.features.ai.rows.failures import EMPTY_INPUT, failure_warning
from vgd_kernel.features.serving.errors import DataError
from vgd_kernel.features.serving.model import Predicting, Prediction, Predictions, Where
from vgd_kernel.features.serving.table_step import (
    Probabilities,
    TableOptions,
    TableStep,
    failures_among,
    numeric_inputs,
    quoted_columns,
)
from vgd_kernel.features.tables.steps.planning import PartFunction, apply_to_parts
from vgd_kernel.features.tables.steps.step import add_warnings
from vgd_kernel.features.tables.stray_text import with_numbers
from vgd_kernel.model import Context, Message, NodeSpec, Receive, hidden_field, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.runtime.append_log import warn_of_failed_rows
from vgd_kernel.toolkit.security.confinement import Policy, policy_of
from vgd_kernel.toolkit.security.credentials import CredentialModes, NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach
from vgd_kernel.toolkit.values.deferred import is_deferred

_PLACES = {"auto": "Event loop", "sandbox": "Sandbox", "service": "Model service"}
_PROBABILITIES = {"false": "No", "true": "Yes", "auto": "If the model has them"}


class Predict(NodeWithCredentials):
    """Predicts with a trained model: ONNX, scikit-learn, Hugging Face or a Python function.

    Register it first: `vgd model add churn.onnx --name churn`.

    **Input**: `payload` is one row (an object of features, a list of numbers, a string), or several
    (a list of rows, a DataFrame, an array). For a Hugging Face model, an image or a recording is
    the contents of its file.

    **Output**: `payload` is the prediction, a list for several rows. `msg.prediction` has the
    `model`, its `version`, the `input`, and further outputs such as `probabilities`.

    With a **Prediction column**, `payload` stays the table (or the object, or the list of objects)
    and gains that column. A table is predicted in chunks, all by the same version.

    - **Input column** gives the model one cell of each row. Without it, a model finds its features
      by name, and a text model reads the column `text` or the only column.
    - **Error column** says why a row has no prediction: its input is empty, or the model rejected
      it. Without it, such a row fails the table. So does a table of only rejected rows.
    - **Probabilities** adds a column for each class, such as `prediction_spam`. For ONNX, these
      are the classifier's second output. An image classifier fills only its `top_k` best classes.

    If the model rejects a DataFrame's numbers as text, the node converts them, and fails at a
    word among them. For scikit-learn, `null` and NaN are both missing values, and the columns that
    a leading `ColumnTransformer` drops are not needed.

    A table on the Dask cluster is predicted by its workers, unless there is an **Error column**.
    `msg.prediction` then has only the `model` and its `version`.

    Queued messages are predicted as one batch and keep their order. Version 0 follows
    `vgd model use` while the flow runs. A deployment records the versions that are active when it
    is deployed. Its remote workers get only those, and a rollback restores them.

    *Event loop* runs the model wherever the node is placed. If the flow is sandboxed, so is a model
    that contains code. For a *Model service*, enter the address that `vgd model serve` prints.
    """

    spec = NodeSpec(
        type="predict",
        category="ai",
        color="#C7B8EA",
        reaches="network",
        guarded=True,
        icon="flask",
        tags=(
            "model",
            "inference",
            "onnx",
            "sklearn",
            "machine learning",
            "classify",
            "score",
            "predictor",
            "scikit-learn",
        ),
        form={
            "model": hint(widget="offered"),
            "version": hint(),
            "input_column": hint(),
            "column": hint(),
            "error_column": hint(),
            "probabilities": hint(labels=_PROBABILITIES),
            "run_in": hint(labels=_PLACES),
            "url": hint(when={"run_in": ["service"]}),
        },
    )
    passes_once: ClassVar[bool] = True
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"token": "password"}
    credential_modes: ClassVar[CredentialModes] = {"token": {"run_in": ["service"]}}

    model: Text = text_field("", title="Model", description="The name shown by `vgd model list`.")
    version: int = Field(
        default=0, ge=0, title="Version", description="0 selects the active version."
    )
    run_in: Where = Field(default="auto", title="Run in")
    url: Text = text_field("", title="Service", description="For example, http://127.0.0.1:8500")
    column: Text = text_field(
        "",
        title="Prediction column",
        description="The new column. Without any column option, the result replaces the payload.",
    )
    input_column: Text = text_field(
        "",
        title="Input column",
        description="The column that the model reads. Empty: the whole row.",
    )
    error_column: Text = text_field(
        "",
        title="Error column",
        description="Says why a row has no prediction. Empty: such a row fails the table.",
    )
    probabilities: Probabilities = Field(
        default=False,
        title="Probabilities",
        description="Adds a column for each class of a classifier.",
    )
    shipped: dict[str, Any] = hidden_field({})

    async def choices(self, field: str, service: FindService) -> Iterable[str]:
        predictions: Predictions = service(Predictions)
        return await asyncio.to_thread(predictions.names)

    def oversteps(self, policy: Policy) -> str:
        """Describe the policy violation if the service's host is not explicitly allowed."""
        if self.run_in != "service":
            return ""
        host, port = self._address()
        return "" if host and policy.allows(host, port) else f"calls the service {self.url}"

    @property
    def serves_many_items(self) -> bool:
        return True

    @staticmethod
    def version_fields(entry: Mapping[str, Any], service: FindService) -> Mapping[str, Any]:
        if entry.get("shipped") or entry.get("run_in") == "service":
            return {}
        name, version = str(entry.get("model", "")).strip(), str(entry.get("version") or 0)
        if not version.isdecimal():  # a variable
            return {}
        return {"shipped": service(Predictions).shipment(name, int(version))}

    @property
    def is_idempotent(self) -> bool:
        return True

    def works_on_parts(self) -> bool:
        return self._table_options() is not None

    def reach(self) -> Reach:
        return Reach(hosts=[self._address()] if self.run_in == "service" else [])

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message loads the model."""
        models = ctx.service(Predictions)  # type: ignore[type-abstract]  # a protocol
        name, shown = self.model.strip(), ""
        if self.run_in != "service":
            model = models.open(ctx, name, self.run_in, self.shipped)
        elif self._address()[0]:
            model = models.connect(ctx, name, self.url.strip(), self._credentials["token"])
        else:
            raise FlowError(
                f"Invalid service URL {self.url!r}. Use the URL that `vgd model serve` prints, "
                "such as http://127.0.0.1:8500."
            )

        options = self._table_options()

        async def predict(msg: Message, data: Any) -> tuple[Prediction, dict[int, str]]:
            """Return the prediction, and the errors of the rows that have none."""
            try:
                if options is None:
                    return await model.predict(data, self.version), {}
                step = TableStep(ctx, model, options, data)
                return await step.run(), step.errors
            except DataError as error:
                if not (names := _rejected_numbers(data, self.input_column, str(error))):
                    raise
            answer, errors = await predict(msg, await with_numbers(ctx, msg, data, names))
            if options is not None:
                for each in names:
                    answer.prediction[each] = data[each]
            return answer, errors

        async def work(msg: Message) -> Message:
            nonlocal shown
            data = msg.get("payload")
            answer, errors = await predict(msg, data)
            about = {"model": answer.model, "version": answer.version, "input": data}
            msg["payload"], msg["prediction"] = answer.prediction, answer.outputs | about
            is_whole_table = options is not None and not isinstance(data, Mapping)
            status = f"version {answer.version}"
            failures = failures_among(errors)
            if empty_rows := len(errors) - len(failures):
                status = f"{empty_rows:,} empty · {status}"
            if failures:
                total = len(answer.prediction) if is_whole_table else 1
                warning = failure_warning(failures, total, self.error_column)
                warn_of_failed_rows(ctx, msg, warning)
                add_warnings(msg, [warning])
                status = f"{len(failures):,} failed · {status}"
            if status != shown or is_whole_table:  # a table may have shown its progress
                shown = status
                ctx.status("yellow" if failures else "green", "dot", status)
            return msg

        if options is None:
            return ctx.parallel(work, at_once=16 if self.run_in == "service" else 256)

        async def work_on_table(msg: Message) -> Message | None:
            if not is_deferred(msg.get("payload")):
                return await work(msg)
            prepare = partial(self._part_function, ctx, model, options, msg)
            return await apply_to_parts(ctx, self, msg, prepare, work)

        return ctx.parallel(work_on_table, at_once=16)

    async def _part_function(
        self, ctx: Context, model: Predicting, options: TableOptions, msg: Message
    ) -> PartFunction | str:
        """Return the prediction for the cluster's workers, or why it cannot run there."""
        if self.run_in != "auto" or policy_of(ctx).confined:
            return "Its model runs in a sandbox or a service."
        if self.error_column:
            return "It has an error column, whose failures are counted in the whole table."
        models = ctx.service(Predictions)  # type: ignore[type-abstract]  # a protocol
        version, function = await models.for_workers(model, options)
        msg["prediction"] = {"model": version.name, "version": version.version}
        return cast(PartFunction, function)

    def _table_options(self) -> TableOptions | None:
        """Return the settings for tables; None if the prediction replaces the payload."""
        if not (self.column or self.input_column or self.error_column or self.probabilities):
            return None
        return TableOptions(
            model=self.model,
            version=self.version,
            input_column=self.input_column,
            column=self.column or "prediction",
            error_column=self.error_column,
            probabilities=self.probabilities,
        )

    def _address(self) -> tuple[str, int]:
        """Return host and port of the service; no host when the address is wrong."""
        try:
            parts = urlsplit(self.url.strip())
            usual = {"http": 80, "https": 443}[parts.scheme]
            return "" if "@" in parts.netloc else parts.hostname or "", parts.port or usual
        except KeyError, ValueError:
            return "", 0


def _rejected_numbers(data: Any, input_column: str, error: str) -> list[str]:
    """Return the text columns of numbers that an error quotes, or all if it quotes none of them."""
    names = [] if EMPTY_INPUT in error else numeric_inputs(data, input_column)
    return quoted_columns(data, names, error) or names
