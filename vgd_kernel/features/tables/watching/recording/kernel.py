"""Watches the cells of an IPython shell, through its events and syntax tree transformers."""

import ast
import copy
import sys
from typing import Any

from vgd_kernel.features.tables.watching.recording import cells
from vgd_kernel.features.tables.watching.recording.recorder import Recorder
from vgd_kernel.features.tables.watching.recording.sources import Source
from vgd_kernel.features.tables.watching.steps import Recording

# IPython gives a transformer neither the text of its tree nor its purpose, so both come from the
# caller: these functions, and their variables with the text. Any other, like timeit, is skipped.
_SOURCE_VARIABLES = {"run_cell_async": "cell", "time": "expr"}


def watch_kernel(shell: Any) -> Recording:
    """Record the shell's cells from the next one on, or return its running recording."""
    return recording_of(shell) or _Hooks(shell).recorder.recording


def recording_of(shell: Any) -> Recording | None:
    hooks = (each for each in shell.ast_transformers if isinstance(each, _Hooks))
    return next((each.recorder.recording for each in hooks), None)


class _Hooks:
    def __init__(self, shell: Any) -> None:
        self.recorder = Recorder()
        self.recorder.recording.stop = self._stop
        self._shell = shell
        self._cell = ""
        self._depth = 0  # a magic such as %%capture runs a cell within the cell
        shell.ast_transformers.append(self)
        shell.events.register("pre_run_cell", self._before)
        shell.events.register("post_run_cell", self._after)

    def _stop(self) -> None:
        shell = self._shell
        if self in shell.ast_transformers:
            # IPython may be iterating over these lists, so they are replaced and not changed.
            shell.ast_transformers = [each for each in shell.ast_transformers if each is not self]
            for event, own in (("pre_run_cell", self._before), ("post_run_cell", self._after)):
                callbacks = shell.events.callbacks
                callbacks[event] = [each for each in callbacks[event] if each != own]
        self.recorder.stop()

    def _before(self, info: Any) -> None:
        self._depth += 1
        if self._depth > 1:
            return
        with self.recorder.guard():
            for cell in self._request().get("deletedCells") or ():
                cells.forget(self.recorder.recording, cell)
            number = len(self._shell.history_manager.input_hist_raw)
            self._cell = getattr(info, "cell_id", None) or f"In[{number}]"
            self.recorder.begin_cell(self._cell, info.raw_cell)

    def _request(self) -> dict[str, Any]:
        """Return the metadata that the front end has sent with the cell."""
        message = getattr(self._shell, "parent_header", None) or {}
        return dict(message.get("metadata") or {})

    def _after(self, result: Any) -> None:
        is_blank = result is not None and not (result.info.raw_cell or "").strip()
        if self._depth and not is_blank:  # a blank cell has no pre_run_cell
            self._depth -= 1
            if not self._depth:
                if count := getattr(result, "execution_count", None):
                    self.recorder.recording.cell_names[self._cell] = f"cell [{count}]"
                self.recorder.end_cell()

    def visit(self, tree: ast.Module) -> ast.Module:
        caller = sys._getframe(2)
        variable = _SOURCE_VARIABLES.get(caller.f_code.co_name)
        if not self._depth or variable is None:
            return tree
        with self.recorder.guard():
            source = _locate(self._cell, self.recorder.recording.sources, caller.f_locals[variable])
            rewritten = copy.deepcopy(tree)  # a fault must leave the original whole
            if variable == "cell":
                self._keep_displayed_assignment(rewritten)
            self.recorder.rewrite(rewritten, source)
            return rewritten
        return tree

    def _keep_displayed_assignment(self, tree: ast.Module) -> None:
        """Do what IPython does in this mode, because it will not recognize the assignment."""
        if self._shell.ast_node_interactivity != "last_expr_or_assign":
            return
        match tree.body[-1:]:
            case [
                ast.Assign(targets=[ast.Name() as name])
                | ast.AugAssign(target=ast.Name() as name)
                | ast.AnnAssign(target=ast.Name() as name)
            ]:
                value = ast.copy_location(ast.Name(name.id, ast.Load()), name)
                tree.body.append(ast.copy_location(ast.Expr(value), name))


def _locate(cell: str, sources: dict[str, str], text: str) -> Source:
    """Find a text in its cell. IPython removes leading blank lines, indentation and magics."""
    cell_lines = sources[cell].splitlines()
    for number, line in enumerate(text.splitlines()):
        for at, cell_line in enumerate(cell_lines[number:] if line.strip() else ()):
            if cell_line.endswith(line) and "#" not in cell_line.removesuffix(line):
                return Source(cell, text, at, len(cell_line) - len(line))
    return Source(cell, text)
