"""Parsing on the versions of Python whose parser fails when it is interrupted."""

import ast
from unittest.mock import Mock

from vgd_kernel.system.ast_threads import retry_interrupted_parsing


def test_parsing_starts_again_on_3_11_7(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("sys.hexversion", 0x030B07F0)
        patch.setattr(ast, "parse", Mock(side_effect=[SystemError, SystemError, "tree"]))
        retry_interrupted_parsing.__wrapped__()
        assert ast.parse("x") == "tree"
