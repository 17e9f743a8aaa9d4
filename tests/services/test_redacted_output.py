"""What a process prints, without secrets."""

from __future__ import annotations

import gc
import io
import sys

import pytest

from vgd_kernel.services.redacted_output import print_no_secrets, recent_output
from vgd_kernel.toolkit.security.redaction import conceal


def test_prints_have_no_secrets_and_the_stream_outlives_its_guard(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    conceal("hunter-2-of-discretion")
    plain = io.TextIOWrapper(io.BytesIO(), encoding="utf-8")
    with monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", plain)
        patch.setattr(sys, "stderr", plain)
        print_no_secrets()
        print_no_secrets()
        sys.stdout.write("the word is hunter-2-of-discretion\n")
        sys.stdout.writelines(["hunter-2-of-discretion", " again"])
    assert recent_output(1) == ["[secret] again"]
    gc.collect()
    plain.flush()
    assert plain.buffer.getvalue().decode() == "the word is [secret]\n[secret] again"  # type: ignore[attr-defined]
