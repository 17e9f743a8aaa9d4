"""``vgd model``: add, list, switch, remove, import, export and serve trained models."""

from __future__ import annotations

import argparse
import contextlib
import json
import re
import signal
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.cli.options import read_pairs
from vgd_kernel.cli.remote import print_rows, take_json
from vgd_kernel.cli.terminal import say
from vgd_kernel.features.deployments.cli.confirmation import add_confirm, confirmed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.settings import (
    Settings,
    identity_folder,
    models_folder,
    read_settings,
    whole_environment,
)

if TYPE_CHECKING:
    from vgd_kernel.features.serving.registry import Registry
    from vgd_kernel.features.serving.versions import Version

NAME = "model"
HELP = "register model versions, choose the active ones, and serve them over HTTP"
PERMISSION = ""

PORT = 8500
_COLUMNS = ("name", "version", "traffic", "kind", "hash", "added_by", "added", "metrics")
_USAGE_COLUMNS = ("runs_on", "rejected_by")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")
    add = verbs.add_parser("add", help="add a version of a model")
    add.add_argument("source", metavar="FILE", help=".onnx, .skops, .py, or a Hugging Face name")
    add.add_argument("--metric", action="append", default=[], metavar="NAME=NUMBER")
    add.add_argument(
        "--features", default="", metavar="A,B,C", help="names of the model's input columns"
    )
    add.add_argument(
        "--function", default="predict", help="function to call in a .py file (default: predict)"
    )
    add.add_argument("--batched", action="store_true", help="the function takes a list of rows")
    add.add_argument(
        "--task", default="", help="a Hugging Face model's pipeline (default: its own)"
    )
    add.add_argument(
        "--options", type=json_object, metavar="JSON", help='its arguments, such as {"top_k": 3}'
    )
    listing = verbs.add_parser(
        "list", help="list the versions of one or all models, and where they run"
    )
    listing.add_argument("name", nargs="?", metavar="NAME")
    use = verbs.add_parser("use", help="switch versions, or split traffic between them")
    use.add_argument("name", metavar="NAME")
    use.add_argument("versions", nargs="+", metavar="VERSION", help="2, or 1=90 2=10, or latest")
    add_confirm(use, ("rejected",))
    remove = verbs.add_parser("remove", help="remove a version that nothing uses")
    remove.add_argument("name", metavar="NAME")
    remove.add_argument("version", type=int, metavar="VERSION")
    importing = verbs.add_parser("import", help="import an MLflow model")
    importing.add_argument("source", metavar="MODEL", help="a folder, or models:/NAME/VERSION")
    importing.add_argument("--server", default="", help="default: MLFLOW_TRACKING_URI")
    for verb in (add, importing):
        verb.add_argument("--name", default="", help="default: the name of the source")
        verb.add_argument(
            "--trust", action="append", default=[], metavar="TYPE",
            help="a type to trust in a skops file; the model is then treated as code",
        )  # fmt: skip
    export = verbs.add_parser("export", help="export a version to MLflow")
    export.add_argument("name", metavar="NAME")
    export.add_argument("--version", type=int, default=0, help="default: the active version")
    export.add_argument("--to", default="", help="a new folder or a server (MLFLOW_TRACKING_URI)")
    serve = verbs.add_parser(
        "serve", help="serve models over HTTP; see /docs for routes and limits"
    )
    serve.add_argument("names", nargs="+", metavar="NAME")
    serve.add_argument(
        "--host", default="127.0.0.1", help="any address other than loopback requires a token"
    )
    serve.add_argument(
        "--port", type=int, default=PORT, help=f"default: {PORT}; 0 picks a free port"
    )
    serve.add_argument(
        "--token-file", type=Path, help="default: generate a token if one is required"
    )
    serve.add_argument("--batch-rows", type=int, default=64, metavar="N", help="default: 64")
    serve.add_argument(
        "--replicas", metavar="1-N", help="run on the Dask cluster and scale by queue depth"
    )
    serve.add_argument(
        "--scheduler", default="", help="default: VGD_SCHEDULER, or the server's scheduler"
    )
    take_json((add, listing, use, remove, importing, export, serve))


def json_object(text: str) -> dict[str, Any]:
    return {**json.loads(text)}  # argparse reports the ValueError or TypeError


def run(arguments: argparse.Namespace) -> int:
    from vgd_kernel.features.serving.registry import Registry
    from vgd_kernel.features.serving.usage import Usage

    settings = read_settings(Path.cwd())
    registry = Registry(models_folder(settings))
    if arguments.verb == "serve":
        _serve(registry, settings, arguments)
    elif arguments.verb == "export":
        from vgd_kernel.features.serving.mlflow_exchange import export_model

        version = registry.version(arguments.name, arguments.version)
        uri = export_model(registry, version, arguments.to, whole_environment())
        text = f"Exported version {version.version} of {version.name} to MLflow as {uri}."
        say(json.dumps({"uri": uri}) if arguments.json else text)
    elif arguments.verb == "remove":
        version = Usage(registry).remove(arguments.name, arguments.version)
        text = f"Removed version {version.version} of {version.name}."
        removed = {"name": version.name, "version": version.version}
        say(json.dumps(removed) if arguments.json else text)
    else:
        versions = _versions(registry, arguments)
        rows = [_row(registry, each) for each in versions]
        if arguments.verb == "list":
            usage = Usage(registry)
            rows = [row | usage.describe(each) for row, each in zip(rows, versions, strict=True)]
        used = [column for column in _USAGE_COLUMNS if any(column in row for row in rows)]
        print_rows(rows, (*_COLUMNS, *used), as_json=arguments.json)
    return 0


def _versions(registry: Registry, arguments: argparse.Namespace) -> list[Version]:
    """Run a registry subcommand; return the versions to print."""
    name, source = arguments.name, getattr(arguments, "source", "")
    if arguments.verb == "add":
        from vgd_kernel.features.serving.registration import add_source

        features = [each.strip() for each in arguments.features.split(",") if each.strip()]
        metrics: dict[str, Any] = read_pairs(arguments.metric)
        added = add_source(
            registry, name or Path(source).stem, source, metrics=metrics, features=features,
            function=arguments.function, batched=arguments.batched, trust=arguments.trust,
            task=arguments.task, options=arguments.options,
        )  # fmt: skip
        return [added]
    if arguments.verb == "import":
        from vgd_kernel.features.serving.mlflow_exchange import import_model

        options = {"name": name, "server": arguments.server, "trust": tuple(arguments.trust)}
        return [import_model(registry, source, whole_environment(), **options)]
    if arguments.verb == "use":
        from vgd_kernel.features.serving.usage import Usage

        use = partial(Usage(registry).use, name, _weights(arguments.versions))
        traffic = confirmed(use, arguments.confirm)
        return [registry.version(name, number) for number in traffic]
    return [
        each for name in ([name] if name else registry.names()) for each in registry.versions(name)
    ]


def _weights(texts: list[str]) -> dict[int, float]:
    if texts == ["latest"]:
        return {}
    parts = [re.fullmatch(r"(\d{1,9})(?:=(\d+(?:\.\d+)?)%?)?", text) for text in texts]
    weights = {int(part[1]): float(part[2] or 1) for part in parts if part}
    if len(weights) != len(texts):
        raise FlowError(
            f"Invalid versions {' '.join(texts)}; expected a version such as 2, distinct versions "
            "with weights such as 1=90 2=10, or latest."
        )
    return weights


def _row(registry: Registry, version: Version) -> dict[str, Any]:
    import msgspec

    share = registry.traffic(version.name).get(version.version, 0)
    added = datetime.fromtimestamp(version.added_at).astimezone()
    return {
        **msgspec.to_builtins(version),
        "share": share,
        "traffic": f"{share * 100:.3g}%" if share else "",
        "kind": version.recipe.kind,
        "hash": version.sha256[:12],
        "added": f"{added:%Y-%m-%d %H:%M}",
    }


def _serve(registry: Registry, settings: Settings, arguments: argparse.Namespace) -> None:
    from vgd_kernel.features.serving.launcher import start_service
    from vgd_kernel.services.heavy.cluster_tasks import scheduler_of

    def scheduler() -> str:
        from vgd_kernel.services.client import Client

        if named := arguments.scheduler or settings.cluster.tasks or settings.cluster.scheduler:
            return str(named)
        with Client.connect(whole_environment(), near=Path.cwd()) as client:
            return scheduler_of(client.cluster)

    token = _token(arguments.token_file)
    service = start_service(
        registry, arguments.names, host=arguments.host, port=arguments.port, token=token,
        replicas=_replicas(arguments.replicas or ("1" if arguments.scheduler else "")),
        batch_rows=arguments.batch_rows, scheduler=scheduler,
        identity=settings.cluster.client_identity or identity_folder(settings),
    )  # fmt: skip
    if arguments.own_process:
        signal.signal(signal.SIGTERM, signal.default_int_handler)
    with service, contextlib.suppress(KeyboardInterrupt):
        new_token = "" if token else service.token
        text = f"Serving {', '.join(arguments.names)} at {service.url} (see {service.url}/docs)."
        if new_token:
            text += f"\nToken: {new_token}\nHTTP is not encrypted. Put a TLS proxy in front of it."
        as_json = json.dumps({"url": service.url, "token": new_token})
        print(as_json if arguments.json else text, flush=True)
        service.wait()


def _replicas(text: str) -> tuple[int, int] | None:
    counts = re.fullmatch(r"(\d{1,9})(?:-(\d{1,9}))?", text)
    if text and not counts:
        raise FlowError(f"Invalid --replicas {text}; expected a number or a range such as 1-4.")
    return (int(counts[1]), int(counts[2] or counts[1])) if counts else None


def _token(file: Path | None) -> str:
    if file is None:
        return ""
    try:
        token = file.read_text("utf-8-sig").strip()
    except (OSError, ValueError) as error:
        raise FlowError(
            f"Could not read the token file {file}: {error}. It must be UTF-8 text."
        ) from None
    if len(token) < 16:
        raise FlowError(
            f"The token in {file} has {len(token)} characters; at least 16 are required."
        )
    return token
