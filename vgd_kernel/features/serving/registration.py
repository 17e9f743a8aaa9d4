"""Validates a model file or Hugging Face name, and adds it to the registry.

It also embeds an ONNX model's external weight files, by editing its Protocol Buffers encoding.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from pathlib import Path, PurePosixPath
from typing import Any

from vgd_kernel.features.serving.function_model import check_function
from vgd_kernel.features.serving.loading import load, needing
from vgd_kernel.features.serving.protobuf import encode_field, read_fields, with_changed_field
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.trial_load import check_elsewhere
from vgd_kernel.features.serving.versions import Kind, Recipe, Signature, Version, check_name
from vgd_kernel.model.errors import FlowError

MAX_FILE_BYTES = 2 * 2**30
"""A model is read into memory entirely; this is also ONNX's file size limit."""

PICKLE_ADVICE = (
    "Loading a pickle can run arbitrary code. If you trust the file, load it and save it again "
    'with skops.io.dump(model, "model.skops") for scikit-learn or torch.onnx.export for PyTorch.'
)

ONLY_HUGGING_FACE = "A task and options apply only to a Hugging Face model. Remove them."

_KINDS: dict[str, Kind] = {".onnx": "onnx", ".skops": "sklearn", ".py": "python"}
_PICKLES = frozenset({".pkl", ".pickle", ".joblib", ".sav", ".dill", ".pt", ".pth", ".ckpt"})
_EXPECTED = "a .onnx, .skops or .py file, or a Hugging Face name such as Xenova/all-MiniLM-L6-v2"


_GRAPH, _INITIALIZER, _RAW_DATA, _EXTERNAL_DATA, _DATA_LOCATION = 7, 5, 9, 13, 14


def read_source(
    source: str, task: str = "", options: Mapping[str, Any] | None = None
) -> tuple[bytes, Kind]:
    """Return the content and kind of a file, a folder, or a Hugging Face model.

    Raises:
        VgdError: The source is unsupported, or a pickle.
    """
    path = Path(source).expanduser()
    suffix = path.suffix.lower()
    is_name = re.fullmatch(r"\w[\w.-]*/\w[\w.-]*", source) and suffix not in {*_KINDS, *_PICKLES}
    if (path / "MLmodel").is_file():
        raise FlowError(f"{source} is an MLflow model. Use: vgd model import {source}")
    if path.is_dir() or (is_name and not path.exists()):
        with needing("vectors"):
            from vgd_kernel.features.serving.huggingface_files import archive_of

            return archive_of(source, task, options), "huggingface"
    if task or options:
        raise FlowError(ONLY_HUGGING_FACE)
    content = read_file(path)
    if suffix in _PICKLES or re.match(rb"\x80[\x02-\x05]", content):
        raise FlowError(f"{source} is a pickle; expected {_EXPECTED}. {PICKLE_ADVICE}")
    if suffix not in _KINDS:
        raise FlowError(f"The format of {source} is not recognized; expected {_EXPECTED}.")
    if suffix == ".onnx":
        content = with_weights(content, lambda name: read_file(path.parent / name))
    return content, _KINDS[suffix]


def read_file(path: Path) -> bytes:
    """Read a model file.

    Raises:
        FlowError: It cannot be read, or is too large.
    """
    try:
        if (size := path.stat().st_size) > MAX_FILE_BYTES:
            raise FlowError(f"{path} is {size / 2**30:.1f} GiB; the limit is 2 GiB.")
        return path.read_bytes()
    except OSError as error:
        raise FlowError(f"Could not read {path}: {error.strerror}; expected {_EXPECTED}.") from None


def add_content(
    registry: Registry,
    name: str,
    content: bytes,
    recipe: Recipe,
    *,
    source: str,
    metrics: Mapping[str, float] | None = None,
    features: Sequence[str] = (),
) -> Version:
    """Check that a model loads, then add it. A Python file is parsed but not run.

    Raises:
        VgdError: It does not load, or the features do not match its inputs.
    """
    check_name(name)
    if recipe.kind == "python":
        check_function(content, recipe.function)
        signature = Signature()
    else:
        signature = load(content, recipe, tuple(features)).signature
    shapes = [each.shape[1:] for each in signature.inputs]
    if features and (shapes != [(len(features),)] or signature.features != tuple(features)):
        takes = ", ".join(signature.features) if shapes == [(len(features),)] else f"rows {shapes}"
        raise FlowError(
            f"The features {', '.join(features)} do not match the model. Provide one name per "
            "column for a model with a single table input. This model takes "
            f"{takes if shapes else 'rows as is'}."
        )
    return registry.add(name, content, recipe, signature, source=source, metrics=metrics)


def add_source(
    registry: Registry,
    name: str,
    source: str,
    *,
    metrics: Mapping[str, float] | None = None,
    features: Sequence[str] = (),
    function: str = "predict",
    batched: bool = False,
    trust: Sequence[str] = (),
    task: str = "",
    options: Mapping[str, Any] | None = None,
) -> Version:
    """Add a file, a folder, or a Hugging Face model; see `ModelRegistry.add` for the arguments.

    Raises:
        VgdError: The model is invalid.
    """
    check_name(name)
    content, kind = read_source(source, task, options)
    recipe = Recipe(kind, trusted=tuple(sorted(trust)) if kind == "sklearn" else ())
    if kind == "python":
        recipe = Recipe(kind, function, batched)
    version = add_content(
        registry, name, content, recipe, source=source, metrics=metrics, features=features
    )
    check_elsewhere(registry, version)
    return version


def sibling_path(name: str) -> PurePosixPath:
    """Return the path of a file that a model names.

    Raises:
        FlowError: It leads out of the model's folder.
    """
    path = PurePosixPath(name.replace("\\", "/"))
    if path.is_absolute() or ".." in path.parts or ":" in name:
        raise FlowError(f"The model refers to {name!r}, which is not a file in the model's folder.")
    return path


def with_weights(content: bytes, read: Callable[[str], bytes]) -> bytes:
    """Return a model with its weights embedded; ``read`` returns a sibling file by name.

    Unparsable content is returned unchanged, so that the runtime reports the error.

    One hash then covers the model.

    PyTorch and MLflow write weights beside the graph by default ("external data"). The package
    ``onnx`` could join them, but is as large as the runtime; this needs four fields of
    ``onnx.proto``.
    """
    read_once = cache(read)

    def tensor(data: bytes) -> bytes:
        fields = list(read_fields(data))
        pairs = ({n: v for n, v, _ in read_fields(f)} for n, f, _ in fields if n == _EXTERNAL_DATA)
        place = {pair[1].decode(): pair[2].decode() for pair in pairs}
        if not place:
            return data
        file, offset = read_once(str(sibling_path(place["location"]))), int(place.get("offset", 0))
        weights = file[offset : offset + int(place.get("length", len(file)))]
        rest = (encoded for n, _, encoded in fields if n not in (_EXTERNAL_DATA, _DATA_LOCATION))
        return b"".join(rest) + encode_field(_RAW_DATA, weights)

    try:
        if b"location" not in content:
            return content
        return with_changed_field(
            content, _GRAPH, lambda graph: with_changed_field(graph, _INITIALIZER, tensor)
        )
    except LookupError, ValueError:
        return content
