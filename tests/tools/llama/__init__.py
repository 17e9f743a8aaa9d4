"""A real language model for tests: llama.cpp's server with SmolLM2-360M-Instruct.

    flow.add("chat model", provider="llamacpp", url=llama_url(), temperature=0, max_tokens=20)

The program comes from `programs`. The model comes from Hugging Face, and is cached.
"""

from __future__ import annotations

import atexit
import fcntl
import os
import shutil
import subprocess
import tempfile
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path

import httpx
import programs
import pytest
from ports import free_port
from waiting import wait_until

MODEL = "HuggingFaceTB/SmolLM2-360M-Instruct"
CONTEXT_TOKENS = 2048
TOOLS_TEMPLATE = Path(__file__).with_name("tools.jinja")
"""The model's own chat template drops tools silently."""

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "visualgriddev-tests"


def llama_url():
    """Return the base URL of this process's one server; skip the test where there can be none."""
    _files_or_skip()
    return _shared_server()


@cache
def _shared_server():
    stack = ExitStack()
    atexit.register(stack.close)
    return stack.enter_context(llama_server())


@contextmanager
def llama_server(*, template=TOOLS_TEMPLATE):
    """Run a server and yield its base URL; without a template it uses the model's own."""
    program, model = _files_or_skip()
    port = free_port()
    command = [program, "-m", model, "--host", "127.0.0.1", "--port", str(port), "--alias", "smol"]
    command += ["-t", "1", "-np", "1", "-c", str(CONTEXT_TOKENS), "--jinja", "--no-webui"]
    command += ["--no-warmup", *(["--chat-template-file", template] if template else [])]
    with (
        tempfile.TemporaryFile() as log,
        subprocess.Popen(command, stdout=log, stderr=log) as server,
    ):
        try:
            _wait_for(server, f"http://127.0.0.1:{port}/health", log)
            yield f"http://127.0.0.1:{port}/v1"
        finally:
            server.kill()


def _wait_for(server, url, log):
    def is_healthy():  # refused at first, then 503 while it loads
        return server.poll() is not None or httpx.get(url, trust_env=False).is_success

    wait_until(is_healthy, "llama-server", despite=httpx.TransportError)
    if server.poll() is None:
        return
    log.seek(0)
    raise RuntimeError(
        f"llama-server did not start:\n{log.read()[-2000:].decode(errors='replace')}"
    )


def _files_or_skip():
    files = _files()
    return pytest.skip(files) if isinstance(files, str) else files


@cache
def _files():
    """Return the program and the model, or why the model is not available."""
    programs.require("llama.cpp")
    program = Path(shutil.which("llama-server"))
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "llama.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # test runs side by side
        model = CACHE / "SmolLM2-360M-Instruct-Q8_0.gguf"
        if not model.exists():
            from huggingface_hub import snapshot_download

            try:
                folder = snapshot_download(MODEL, allow_patterns=["*.json", "model.safetensors"])
            except OSError as error:
                return f"{MODEL} cannot be downloaded: {type(error).__name__}"
            _quantize(Path(folder), program.resolve().with_name("llama-quantize"), model)
        return program, model


def _quantize(folder, quantizer, model):
    from llama.conversion import convert

    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        wide, narrow = Path(scratch, "f16.gguf"), Path(scratch, "q8.gguf")
        convert(folder, wide)
        if quantizer.exists():  # it only makes the model faster
            subprocess.run([quantizer, wide, narrow, "Q8_0"], check=True, capture_output=True)
        (narrow if narrow.exists() else wide).rename(model)
