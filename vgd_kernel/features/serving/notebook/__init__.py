"""`ModelRegistry`: the notebook API for registering and serving trained models."""

from __future__ import annotations

import inspect
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal
from weakref import WeakSet

from vgd_kernel.features.serving.batching import BATCH_ROWS
from vgd_kernel.features.serving.launcher import start_service
from vgd_kernel.features.serving.loading import needing
from vgd_kernel.features.serving.registration import ONLY_HUGGING_FACE, add_content, add_source
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.trial_load import check_elsewhere, warn_not_portable
from vgd_kernel.features.serving.usage import Usage
from vgd_kernel.features.serving.versions import Recipe, Traffic, Version
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.heavy.cluster_tasks import scheduler_of
from vgd_kernel.settings import identity_folder, models_folder, read_settings, whole_environment

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.serving.http_server import ModelService


class ModelRegistry:
    """The registry of trained models that ``vgd model`` and ``predict`` nodes use."""

    def __init__(self) -> None:
        """Open the registry in the state folder."""
        self._settings = read_settings(Path.cwd())
        self._registry = Registry(models_folder(self._settings))
        self._services: WeakSet[ModelService] = WeakSet()

    def add(
        self,
        model: Any,
        name: str,
        *,
        metrics: Mapping[str, float] | None = None,
        features: Sequence[str] = (),
        function: str = "predict",
        batched: bool = False,
        trust: Sequence[str] = (),
        task: str = "",
        options: Mapping[str, Any] | None = None,
    ) -> Version:
        """Register a model version. It becomes active unless `use` has selected other versions.

        A deployment's remote workers get it with the next deploy.

        The version stores the notebook's functions and classes that the model uses, with their
        helpers, constants and imports, as a *python* node does. Sandboxed flows treat it as code.
        It does not store other modules. If it may need one, it is loaded once in a new process,
        and you get a warning if that fails.

        Args:
            model: A fitted scikit-learn estimator, a function that takes a row, an ONNX model, a
                file (``.onnx``, ``.skops``, ``.py``), or a Hugging Face model name.
            name: The name that flows and services use to refer to the model.
            metrics: Evaluation metrics, such as ``{"auc": 0.91}``.
            features: The feature names, if the model does not store them. Rows can then be dicts.
            function: The function to use from a ``.py`` file.
            batched: Whether the function takes a list of rows and returns a list.
            trust: Types in a ``.skops`` file to trust. The types of an in-memory estimator are
                always trusted. Sandboxed flows treat a model with such types as code.
            task: The pipeline of a Hugging Face model, if it is not the model's usual one.
            options: Arguments for each call of that pipeline, such as ``{"top_k": 3}``.

        Raises:
            FlowError: The model is a pickle, contains untrusted types, or fails to load.
        """
        if isinstance(model, str | os.PathLike):
            return add_source(
                self._registry, name, os.fspath(model), metrics=metrics, features=list(features),
                function=function, batched=batched, trust=trust, task=task, options=options,
            )  # fmt: skip
        if task or options:
            raise FlowError(ONLY_HUGGING_FACE)
        content, recipe, problem = _saved(model, batched=batched)
        source = getattr(model, "__name__", type(model).__name__)
        version = add_content(
            self._registry, name, content, recipe,
            source=source, metrics=metrics, features=list(features),
        )  # fmt: skip
        if problem:
            warn_not_portable(version, problem)
        else:
            check_elsewhere(self._registry, version, is_own_function=recipe.kind == "python")
        return version

    def versions(self, name: str = "") -> pd.DataFrame:
        """Return a table of the versions of a model, or of all, with a column for each metric.

        If deployments use them, ``runs_on`` names their workers, and ``rejected_by`` the
        deployments that have rolled a version back.
        """
        import pandas as pd

        names = [name] if name else self._registry.names()
        versions = [version for each in names for version in self._registry.versions(each)]
        usage = Usage(self._registry)
        places = [usage.describe(version) for version in versions]
        used = [key for key in ("runs_on", "rejected_by") if any(key in each for each in places)]
        rows = [
            {
                "name": version.name,
                "version": version.version,
                "share": self._registry.traffic(version.name).get(version.version, 0.0),
                "kind": version.recipe.kind,
                "sha256": version.sha256,
                "added_by": version.added_by,
                "added_at": pd.Timestamp(int(version.added_at), unit="s", tz="UTC"),
                **{f"metrics.{key}": value for key, value in version.metrics.items()},
                **{key: place.get(key, "") for key in used},
            }
            for version, place in zip(versions, places, strict=True)
        ]
        return pd.DataFrame(rows)

    def remove(self, name: str, version: int | Version) -> None:
        """Remove a version and its file. Its number is never used again.

        Raises:
            FlowError: It is active, or a deployment runs it or has recorded it.
        """
        number = version.version if isinstance(version, Version) else int(version)
        Usage(self._registry).remove(name, number)

    def use(
        self,
        name: str,
        versions: int | Version | Mapping[int, float] | None = None,
        *,
        confirm: Literal["rejected"] | None = None,
    ) -> Traffic:
        """Switch to a version, split the traffic (``{1: 90, 2: 10}``), or follow the newest (None).

        Services started with `serve` have switched by the time this returns. Other services and
        running flows switch within about a second. That includes all devices of a deployment, at
        once; a deployment in a rollout switches when that has ended. A version that a deployment
        has rolled back needs ``confirm="rejected"``.

        Returns:
            The traffic share of each version.

        Raises:
            FlowError: The version does not exist or fails to load.
        """
        versions = versions.version if isinstance(versions, Version) else versions
        weights = versions if isinstance(versions, Mapping | None) else {versions: 1.0}
        weights = {int(v): w for v, w in (weights or {}).items()}
        traffic = Usage(self._registry).use(name, weights, [confirm] if confirm else [])
        for service in self._services:
            service.refresh()
        return traffic

    def serve(
        self,
        *names: str,
        host: str = "127.0.0.1",
        port: int = 0,
        token: str = "",
        replicas: int | tuple[int, int] | None = None,
        scheduler: str = "",
        batch_rows: int = BATCH_ROWS,
    ) -> ModelService:
        """Serve models over HTTP until you call the service's ``stop()`` or the kernel stops.

        Args:
            host: The address to listen on. For a non-loopback address, a token is generated if you
                do not provide one.
            port: The port. 0 picks a free one; see the service's ``url``.
            token: The token that callers must send as ``Authorization: Bearer``.
            replicas: The number of replicas on the Dask cluster, or a minimum and maximum. None
                runs one in this kernel.
            scheduler: The cluster address. Defaults to ``VGD_SCHEDULER``, then the server's
                cluster.
            batch_rows: The maximum number of rows when requests are batched.

        Raises:
            VgdError: A model fails to load, or the port or cluster is unavailable.
        """
        from vgd_kernel.notebook.server import connect

        cluster = self._settings.cluster
        named = scheduler or cluster.tasks or cluster.scheduler
        counts = (replicas, replicas) if isinstance(replicas, int) else replicas
        service = start_service(
            self._registry, names, host=host, port=port, token=token, batch_rows=batch_rows,
            replicas=counts or ((1, 1) if scheduler else None),
            scheduler=lambda: named or scheduler_of(connect().cluster),
            identity=cluster.client_identity or identity_folder(self._settings),
        )  # fmt: skip
        self._services.add(service)
        return service

    def from_mlflow(
        self, source: str | Path, name: str = "", *, server: str = "", trust: Sequence[str] = ()
    ) -> Version:
        """Import an MLflow model from a folder or a ``models:/NAME/VERSION`` URI.

        The tracking server defaults to ``MLFLOW_TRACKING_URI``. For ``trust``, see `add`.
        """
        from vgd_kernel.features.serving.mlflow_exchange import import_model

        return import_model(
            self._registry, str(source), whole_environment(),
            name=name, server=server, trust=tuple(trust),
        )  # fmt: skip

    def to_mlflow(self, name: str, target: str | Path = "", *, version: int = 0) -> str:
        """Export a version to a new folder or a tracking server; return MLflow's URI for it.

        The target defaults to ``MLFLOW_TRACKING_URI``, and the version to the active one.
        """
        from vgd_kernel.features.serving.mlflow_exchange import export_model

        chosen = self._registry.version(name, version)
        return export_model(self._registry, chosen, str(target), whole_environment())


def _saved(model: Any, *, batched: bool) -> tuple[bytes, Recipe, str]:
    """Serialize an in-memory model; return its file, its recipe, and why it lacks code, if so."""
    if inspect.isfunction(model):
        from vgd_kernel.notebook.node_ref import function_code

        return function_code(model, in_node=False).encode(), Recipe("python", "handle", batched), ""
    if hasattr(model, "SerializeToString"):
        return model.SerializeToString(), Recipe("onnx"), ""
    if hasattr(model, "get_params"):
        return _saved_estimator(model)
    raise FlowError(
        f"Unsupported model type {type(model).__name__}; expected a scikit-learn estimator, a "
        "function, an ONNX model, a file or a Hugging Face name. Export other models to ONNX."
    )


def _saved_estimator(estimator: Any) -> tuple[bytes, Recipe, str]:
    from vgd_kernel.features.serving.notebook.estimator_code import UnstorableCodeError, detached
    from vgd_kernel.features.serving.stored_code import with_code

    with needing("serving"):
        from vgd_kernel.features.serving.sklearn_model import saved
    try:
        estimator, sources = detached(estimator)
        problem = ""
    except UnstorableCodeError as error:
        if not error.loads_here:
            raise
        sources, problem = [], f"{error} Until then, its predictions follow the notebook's code."
    content, types = saved(estimator)
    return with_code(content, sources), Recipe("sklearn", trusted=types), problem
