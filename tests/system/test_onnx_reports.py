"""No part of the product imports ONNX Runtime with its usage reports on."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.integration

WATCH = """
import os, sys

class Watch:
    def find_spec(self, name, path=None, target=None):
        if name in ("onnxruntime", "rapidocr"):
            print(os.environ.get("ORT_DISABLE_TELEMETRY"), flush=True)
            os._exit(0)

sys.meta_path.insert(0, Watch())
"""


@pytest.mark.parametrize(
    "code",
    [
        "import vgd_kernel.features.serving.onnx_model",
        "from vgd_kernel.features.documents.vectors.encoders import _onnx; _onnx(None)",
        "from vgd_kernel.features.documents.reading.ocr import _engine; _engine()",
    ],
)
def test_reports_are_off_before_the_first_import(code):
    variables = {k: v for k, v in os.environ.items() if k != "ORT_DISABLE_TELEMETRY"}
    command = [sys.executable, "-c", WATCH + code]
    done = subprocess.run(command, env=variables, capture_output=True, text=True, check=True)
    assert done.stdout == "1\n"
