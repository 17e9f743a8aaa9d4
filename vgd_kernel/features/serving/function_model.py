"""Serves a Python function as a model."""

import ast
import sys
import traceback
import types
import weakref

from vgd_kernel.features.serving.errors import brief
from vgd_kernel.features.serving.rows import Outputs, Rows, plain
from vgd_kernel.features.serving.versions import Recipe, Signature
from vgd_kernel.model.errors import FlowError

_FILE = "<model>"


class FunctionModel:
    """A function from a Python file, which is executed once on load."""

    signature = Signature()
    classes: tuple[str, ...] = ()

    def __init__(self, content: bytes, recipe: Recipe) -> None:
        """Execute the file.

        Raises:
            FlowError: The file raised an exception.
        """
        module = types.ModuleType(f"vgd_model_{id(self):x}")
        sys.modules[module.__name__] = module  # where dataclasses look for their annotations
        weakref.finalize(self, sys.modules.pop, module.__name__, None)
        try:
            exec(compile(content, _FILE, "exec", dont_inherit=True), vars(module))  # noqa: S102 - it is the model
            self._function = getattr(module, recipe.function)
        except (Exception, SystemExit) as error:
            raise _failure(error) from error
        self._is_batched = recipe.batched

    def __call__(self, rows: Rows) -> Outputs:
        try:
            results = self._function(rows) if self._is_batched else list(map(self._function, rows))
        except (Exception, SystemExit) as error:
            raise _failure(error) from error
        return {"prediction": plain(results)}


def check_function(content: bytes, function: str) -> None:
    """Check that a file defines a function, without running it.

    Raises:
        FlowError: It is not valid Python, or lacks the function.
    """
    try:
        statements = ast.parse(content).body
    except (SyntaxError, ValueError, RecursionError) as error:
        raise FlowError(f"The file is not valid Python: {brief(error)}.") from None
    names = [each.name for each in statements if isinstance(each, ast.FunctionDef)]
    if function not in names:
        raise FlowError(
            f"The file has no `def {function}(row)`; it defines: {', '.join(names) or 'nothing'}. "
            "Select a plain function with --function."
        )


def _failure(error: BaseException) -> FlowError:
    frames = traceback.extract_tb(error.__traceback__)
    lines = [frame.lineno for frame in frames if frame.filename == _FILE]
    where = f" on line {lines[-1]}" if lines else ""
    return FlowError(f"The model raised {type(error).__name__}{where}: {brief(error)}")
