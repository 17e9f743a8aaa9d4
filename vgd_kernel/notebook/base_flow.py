"""`BaseFlow`, the core of `Flow`: builds, loads, saves, displays, revises and runs a flow."""

from __future__ import annotations

import errno
import getpass
import json
import os
import textwrap
import time
import warnings
import weakref
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self, cast

from vgd_kernel.model import Message, Node, Registry, installed
from vgd_kernel.model.catalog.labels import reported_name
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.document.layout import FIRST_X, FIRST_Y, STEP_X, STEP_Y
from vgd_kernel.model.document.partial_runs import Part, part_of
from vgd_kernel.model.document.pins import pins_of, without_pin
from vgd_kernel.model.document.wiring import inputs_of, listed_places
from vgd_kernel.model.errors import FlowError, FlowSyntaxError, Problem, UnknownNodeError
from vgd_kernel.model.flow import Change, Entry, FlowDocument, document_lock
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.registry import has_role, has_type, stamped
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook import cell_runs, job_flows
from vgd_kernel.notebook.cells.recorder import recorded
from vgd_kernel.notebook.drawn.notebook import (
    Notebook,
    notebook_elsewhere,
    running_cell,
    this_notebook,
)
from vgd_kernel.notebook.edit_mode import CODE_ONLY, EditMode
from vgd_kernel.notebook.front_ends import MarimoCell, reconnect
from vgd_kernel.notebook.node_ref import (
    Gathered,
    NodeLike,
    NodeRef,
    check_names,
    check_ports,
    function_code,
    unless_node_type,
)
from vgd_kernel.notebook.revisions import Differences, Revisions, revision_store
from vgd_kernel.notebook.run_parameters import DEFAULTS, RunParameters
from vgd_kernel.services.revisions import FlowRevision
from vgd_kernel.system.files import write_atomic
from vgd_kernel.system.host import whole_environment
from vgd_kernel.toolkit.builder.defaults import Vacancies, first_tab, new_tab
from vgd_kernel.toolkit.builder.names import resolve_type
from vgd_kernel.toolkit.builder.symbols import NodeId, id_or_name
from vgd_kernel.toolkit.convert.snippet import from_snippet, to_snippet
from vgd_kernel.toolkit.runtime.notebook_variables import (
    VARIABLE_TYPE,
    Variables,
    without_snapshots,
)
from vgd_kernel.toolkit.runtime.reuse import Results
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas import Canvas
    from vgd_kernel.notebook.canvas_backend import CanvasBackend
    from vgd_kernel.notebook.cells.program import Program
    from vgd_kernel.notebook.cells.rerun import Reruns
    from vgd_kernel.notebook.drawn.flow_edits import FlowEdits
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.live_run import LiveRun, State
    from vgd_kernel.notebook.outputs import FlowOutputs
    from vgd_kernel.notebook.recording import FlowRecording
    from vgd_kernel.notebook.run_options import Mode
    from vgd_kernel.notebook.variables import FlowVariables
    from vgd_kernel.services.inspection import Inspection
    from vgd_kernel.testing import CaseResults
    from vgd_kernel.toolkit.runtime.items import Chosen

_MARGIN_X, _MARGIN_Y = 110, 60
"""Distance from the centers of the outermost nodes to their group's frame, in pixels."""


class BaseFlow(FlowDocument):
    """The core methods of `Flow`: files, nodes, canvas changes, revisions and runs.

    In a notebook, canvas changes are written into the cells or, where that is not possible, stored
    beside them; see `EditMode`. Everywhere else (scripts, commands, workers, the kernel of a flow
    file), a flow is defined only by its code or file.
    """

    name: str
    path: Path | None
    registry: Registry
    _edit_mode: EditMode = CODE_ONLY
    _program: Program | None = None
    _reruns: Reruns | None = None
    _is_recorded = True
    _plain_class: ClassVar[type[Flow]]  # `Flow`, also for a subclass of it

    def __init__(
        self,
        name: str = "flow",
        entries: Iterable[Mapping[str, Any]] = (),
        *,
        registry: Registry | None = None,
    ) -> None:
        """Create a flow, which is empty by default.

        Raises:
            FlowSyntaxError: The entries are not valid flow JSON.
        """
        super().__init__(entries)
        self._vacancies = Vacancies(self)
        self._cell = running_cell()  # the cell that created the flow
        self._marimo_cell = MarimoCell.current()
        self.name = name
        self.path = None
        self.registry = registry or _local_types(self)
        self._placed: set[str] = set()  # IDs that `add` placed and that have not moved
        self._run: LiveRun | None = None
        self._returned_run: LiveRun | None = None  # it follows the canvas's Run
        self._inspection: Inspection | None = None
        self._canvas: Canvas | None = None
        self._backend: CanvasBackend | None = None
        self._proposal_id = ""  # of the Assistant's open proposal, which a new canvas shows
        self._loaded: Path | None = None
        self._generated: Path | None = None  # `path`, if a feature chose it and not the user
        self._file: tuple[Path, Path] | None = None  # `path` as it was set, and made absolute
        # Only cells can be rewritten by a canvas, so a script records no calls.
        if self._cell is not None and self._is_recorded:
            from vgd_kernel.notebook.cells import program, rerun

            self._program = program.Program(self)
            self._program.created()
            self._reruns = rerun.track(self, self._program, self._cell)
            job_flows.note_built(self)

    # Files

    @classmethod
    def from_json(cls, text: str) -> Self:
        """Create a flow from a JSON string.

        Raises:
            FlowSyntaxError: The string is not valid flow JSON.
        """
        from vgd_kernel.app import under_policy

        flow = cls()
        flow.replace(under_policy(FlowDocument.from_json(text), "imported").entries())
        return flow

    @classmethod
    def load(cls, path: str | Path) -> Self:
        """Load a flow from a file.

        Raises:
            FlowSyntaxError: The file does not exist or is not valid flow JSON.
        """
        from vgd_kernel.app import types_for, under_policy

        file = Path(path)
        if not file.exists() and (notebook := notebook_elsewhere()):
            file = notebook.parent / file
        try:
            flow = cls(file.name.removesuffix(".json").removesuffix(".flow"))
            document = FlowDocument.from_json(file.read_text(encoding="utf-8"))
            flow.registry = types_for(document, file)
            flow.replace(under_policy(document, "imported").entries())
        except (OSError, UnicodeDecodeError) as error:
            raise FlowSyntaxError(
                f"Could not read the flow file {file}: {error}. Check the path."
            ) from None
        except FlowSyntaxError as error:
            raise FlowSyntaxError(f"{file}: {error}") from None
        flow.path = flow._loaded = file
        source_file = flow.source_file()
        if flow._program is not None:
            flow._program.loaded(source_file)
        return flow

    def save(self, path: str | Path | None = None) -> Path:
        """Save the flow to a file atomically, and return the path.

        The file includes canvas changes. Saving to the file that the flow was loaded from clears
        the canvas changes stored in the notebook. Credentials are saved to your secret store, not
        to the file.

        Args:
            path: The destination. Defaults to the file that was last loaded or saved, or to
                ``NAME.flow.json``.
        """
        self.take_edits()
        file = Path(path) if path is not None else self.path or Path(f"{self.name}.flow.json")
        if not file.parent.is_dir():
            raise FileNotFoundError(
                errno.ENOENT, "The folder does not exist. Create it first", str(file.parent)
            )
        write_atomic(file, self._shareable(file).to_json().encode())
        self.path, self._file, self._generated = file, None, None
        self.source_file()  # fixes the absolute path before the working directory can change
        # The next `load` gets the canvas changes from the file, so they must not be applied again.
        if self._loaded and file.resolve() == self._loaded.resolve():
            self._edit_mode.adopt()
        if whole_environment().get("VGD_HUB_SERVICE"):
            self._send_secrets_to_space(file)
        return file

    def source_file(self) -> Path | None:
        """Return the absolute path of the flow's file. Relative paths start at its folder.

        Returns None if the flow has not been loaded or saved; see `anchor_file`.
        """
        if self.path is None or not self._has_own_file:
            return None
        # The absolute path is remembered, so that `%cd` does not move the flow. It is worked out
        # again if `path` was set or the folder is gone.
        if self._file is None or self._file[0] != self.path or not self._file[1].parent.is_dir():
            self._file = self.path, Path(self.path).parent.resolve() / Path(self.path).name
        return self._file[1]

    def anchor_file(self) -> Path | None:
        """Return the file that relative paths are based on: the flow's file or its notebook.

        Returns None if they are relative to the working directory, as they are after ``%cd``.
        """
        return self.source_file() or notebook_elsewhere()

    def _secret_owners(self) -> list[tuple[Path, str]]:
        """Return the flow's owner keys in the secret store: its file, and its notebook and name."""
        file, notebook = self.source_file(), this_notebook()
        location = (notebook.file or notebook.folder) if notebook else Path.cwd()
        in_code = location, self.name
        return [(file, ""), in_code] if file else [in_code]

    @property
    def _has_own_file(self) -> bool:
        return self.path is not None and self.path != self._generated

    def _shareable(self, file: Path | None = None) -> FlowDocument:
        """Return the flow with secret references, and store the secret values for a file.

        The name of an environment variable is no secret, and stays. Variables of the notebook are
        included as snapshots.

        Raises:
            PlatformError: The secrets cannot be written.
        """
        document = self._with_snapshots()
        entries = document.entries()
        taken = self._extract_secrets(entries, file or Path(f"{self.name}.flow.json"))
        return document if taken == entries else FlowDocument(taken)

    @cached_property
    def _variables(self) -> FlowVariables:
        from vgd_kernel.notebook.variables import FlowVariables

        return FlowVariables(self)

    def _with_snapshots(self, *, required: bool = False) -> FlowDocument:
        """Return the flow for use outside the notebook; see `FlowVariables.with_snapshots`.

        Nodes that were drawn or renamed have the IDs that running the cells again gives them.
        """
        job_flows.note_used(self)
        document: FlowDocument = self
        if any(has_type(entry, VARIABLE_TYPE) for entry in self):
            document = self._variables.with_snapshots(required=required)
        if self._program is not None and any(a != b for a, b in self._program.fresh_ids().items()):
            return FlowDocument(self._program.with_fresh_ids(list(document)))
        return document

    def _with_fresh_ids(self) -> FlowDocument:
        """Return the flow with the IDs that it has when it is saved, but without snapshots."""
        entries = list(self.by_id().values())
        return FlowDocument(self._program.with_fresh_ids(entries) if self._program else entries)

    def _extract_secrets(self, entries: list[Entry], file: Path) -> list[Entry]:
        from vgd_kernel.app import secret_store

        return secret_store(self.registry).extract(entries, file)

    # Text forms

    def to_python(self) -> str:
        """Return a Python script that rebuilds the flow, and runs it when executed directly."""
        from vgd_kernel.toolkit.convert.python_script import python_script, run_script

        self.settle()
        script = python_script(self._shareable(), self.name, self.registry)
        run = textwrap.indent(run_script(self), "    ")
        return f'{script}\nif __name__ == "__main__":\n{run}\n'

    def to_notebook(self, path: str | Path | None = None) -> Path:
        """Export the flow as a notebook, and return its path.

        A flow that was created from a notebook is converted back to its cells. For any other flow,
        the notebook builds and runs it.

        Args:
            path: The destination. Defaults to ``NAME.ipynb`` in the working directory.

        Raises:
            FlowError: No path was given, and the default would overwrite the running notebook.
        """
        from vgd_kernel.toolkit.convert.to_notebook import notebook_of

        self.settle()
        file = Path(path or f"{self.name}.ipynb")
        running = this_notebook()
        if not path and running and running.file and running.file.resolve() == file.resolve():
            raise FlowError(
                f"Cannot overwrite {file}, which is the running notebook. Pass a different path "
                "to to_notebook()."
            )
        notebook = notebook_of(self._shareable(), self.name)
        file.write_text(
            json.dumps(notebook, indent=1, ensure_ascii=False) + "\n", "utf-8", newline="\n"
        )
        return file

    def to_snippet(self) -> str:
        """Return the flow as a one-line snippet that you can share and paste onto a canvas."""
        self.settle()
        return to_snippet(self._shareable().entries())

    @classmethod
    def from_snippet(cls, text: str, name: str = "flow") -> Self:
        """Create a flow from a snippet.

        Raises:
            FlowSyntaxError: The snippet is invalid or truncated.
        """
        from vgd_kernel.app import under_policy

        flow = cls()
        flow.name = name
        flow.replace(under_policy(FlowDocument(from_snippet(text)), "imported").entries())
        return flow

    # Nodes

    @recorded
    def add(
        self,
        node: NodeLike | object,
        *,
        id: str | None = None,
        x: float | None = None,
        y: float | None = None,
        **config: Any,
    ) -> NodeRef:
        """Add a node using flow file field names. For a typed API, use the node methods.

        Args:
            node: A node config (``Debug(name="out")``), a type name (``"debug"``), a LangGraph
                object, or a Python function, which becomes a ``python`` node. Any other value, such
                as a DataFrame, becomes a ``notebook variable`` node, which sends a copy of the
                variable's value when the flow runs.
            id: The node ID. By default, it is derived from the name or type.
            x: The horizontal center on the canvas, in pixels. Defaults to a free position.
            y: The vertical center on the canvas, in pixels.
            config: The node's fields, named as in the flow file. You can pass a node instead of its
                ID. An omitted field can mean what a missing key means to Node-RED: ``"file in"``
                sends a buffer unless you pass ``format="utf8"``.

        Raises:
            UnknownNodeError: The node type does not exist.
            NodeConfigError: A field is invalid.
        """
        named_class = None
        if isinstance(node, str):
            node = resolve_type(self.registry, node)
            named_class = self.registry.get(node)
        raw = self._raw(node, self._plain_fields(named_class, config, {}))
        cls = self.registry.get(raw["type"])
        assert cls is not None, "the type was looked up by _raw"
        variable = raw.get("variable") if cls.spec.type == VARIABLE_TYPE else ""
        new_id = id or self._free_id(str(raw.get("name") or variable or cls.spec.type))
        free_x, free_y = self._free_spot(
            FIRST_X if x is None else x, FIRST_Y if y is None else y, raw["type"]
        )
        entry = {"id": new_id, "type": raw.pop("type"), **raw}
        # A config node is not drawn, so it has no tab, position or wires.
        if not cls.spec.config:
            entry["z"] = raw.get("z") or self._tab()
            entry["x"] = free_x if x is None else x
            entry["y"] = free_y if y is None else y
            entry.setdefault("wires", [[] for _ in range(cls.spec.count_outputs(entry))])
        self.insert(entry)
        if x is None and y is None:
            self._placed.add(new_id)  # so that `connect` may still move it
        return NodeRef(cast("Flow", self), new_id)

    @recorded
    def connect(self, source: NodeRef, target: NodeRef) -> None:
        """Wire two nodes, like ``>>``. A target without a position is placed to the right.

        Raises:
            UnknownNodeError: The source has no such output, or the target has no input.
        """
        check_ports(source, target)
        if target.id in self._placed and "x" in source.entry:
            self._placed.discard(target.id)
            # The target is moved away first, or it would block its own new position.
            self.update(target.id, {"x": -STEP_X, "y": -STEP_Y})
            spot = self._free_spot(
                source.entry["x"] + STEP_X, source.entry["y"], target.entry["type"]
            )
            self.update(target.id, {"x": spot[0], "y": spot[1]})
        self._placed.discard(source.id)
        self.wire(source.id, target.id, port=source.port)

    def gather(self, *nodes: NodeRef) -> Gathered:
        """Continue from several outputs at once: ``flow.gather(a, b).join(count=2)``.

        Raises:
            FlowError: No nodes were given, or one of them belongs to another flow.
        """
        return self._gathered("gather", nodes, waits=False)

    @unless_node_type
    def after(self, *nodes: NodeRef) -> Gathered:
        """Add a step that runs once, after all of these nodes: ``flow.after(a, b).sql(…)``.

        The step does not run if one of them fails. With `gather`, a step can run once for each
        wire. To change an existing node, use ``node.configure(wait_for_inputs=True)``.

        The step gets one merged message. Nodes that combine their inputs themselves, such as
        *join tables* and *report*, get each message.

        Raises:
            FlowError: No nodes were given, or one of them belongs to another flow.
        """
        return self._gathered("after", nodes, waits=True)

    def _gathered(self, method: str, nodes: Sequence[NodeRef], *, waits: bool) -> Gathered:
        if not nodes or not all(isinstance(n, NodeRef) and n.flow is self for n in nodes):
            raise FlowError(f"{method}() takes one or more nodes of this flow.")
        return Gathered(cast("Flow", self), nodes, waits)

    @recorded
    def place(self, type: str, /, *, id: str, **fields: Any) -> NodeRef:
        """Insert an entry with exactly these fields, without validation. Used by `to_python`.

        Raises:
            FlowSyntaxError: The ID already exists.
        """
        subflow = type.removeprefix("subflow:")
        if subflow != type and self._aliases.get(subflow) in self:  # it was drawn on the canvas
            type = f"subflow:{self._aliases[subflow]}"
        self.insert(stamped({"id": id, "type": type, **fields}, self.registry))
        return NodeRef(cast("Flow", self), id)

    @recorded
    def group(self, *nodes: NodeRef | str, name: str = "") -> str:
        """Group nodes and return the group's ID. A group also delimits a *langgraph*.

        Args:
            nodes: Nodes, IDs or names. They must be on the same tab and not already in a group.
            name: The group's label.

        Raises:
            FlowError: No nodes were given, or they cannot be grouped together.
        """
        entries = [self.find(node if isinstance(node, str) else node.id) for node in nodes]
        if len({entry.get("z") for entry in entries}) != 1 or any(
            entry.get("g") or "x" not in entry for entry in entries
        ):
            raise FlowError(
                f"Cannot group {', '.join(entry['id'] for entry in entries) or 'no nodes'}. "
                "Grouped nodes must be on the same tab, must not be in another group, and cannot "
                "be config nodes."
            )
        xs, ys = [entry["x"] for entry in entries], [entry["y"] for entry in entries]
        id = self._free_id(name or "group")
        members = list(dict.fromkeys(entry["id"] for entry in entries))
        self.insert(
            {
                "id": id, "type": "group", "z": entries[0]["z"], "name": name,
                "style": {"label": True}, "nodes": members,
                "x": min(xs) - _MARGIN_X, "y": min(ys) - _MARGIN_Y,
                "w": max(xs) - min(xs) + 2 * _MARGIN_X,
                "h": max(ys) - min(ys) + 2 * _MARGIN_Y,
            }
        )  # fmt: skip
        for member in members:
            self.update(member, {"g": id})
        return id

    @recorded
    def __getitem__(self, id_or_name: str) -> NodeRef:
        """Return a node by id, or by name when only one has it."""
        if id_or_name == "tab" and id_or_name not in self:
            self._tab()  # an empty flow has none yet
        return NodeRef(cast("Flow", self), self.find(id_or_name)["id"])

    def _plain_fields(
        self, cls: type[Node] | None, fields: Mapping[str, Any], entry: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Convert field values to their flow file form.

        Args:
            cls: The node's type, if known.
            fields: The values as they were passed in Python. They are not modified.
            entry: The node's current entry.
        """
        plain = {
            name: os.fspath(value) if isinstance(value, os.PathLike) else _with_ids(value)
            for name, value in fields.items()
        }
        if cls is not None and cls.spec.may_name_models:
            return self._model_fields(cls, plain, entry)
        return plain

    # Features override the next three methods. Calling one imports its feature, so the callers
    # first rule out the ordinary case.

    def _model_fields(
        self, cls: type[Node], plain: dict[str, Any], entry: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Convert the fields that only nodes for language models have."""
        return plain

    def _graph_entry(self, node: object, config: Mapping[str, Any]) -> dict[str, Any] | None:
        """Return the entry for a LangGraph graph or its factory; None for anything else."""
        return None

    def _send_secrets_to_space(self, file: Path) -> None:
        """Give the secrets of a saved file to the user's space on a hub, whose jobs run it."""

    def _raw(self, node: NodeLike | object, config: Mapping[str, Any]) -> dict[str, Any]:
        if isinstance(node, Node):
            return {**node.to_raw(), "type": self._type_name(type(node)), **config}
        if isinstance(node, type) and issubclass(node, Node):
            check_names(node, config)
            raw = node.parse({"id": node.spec.type, **config}).to_raw()
            raw["type"] = self._type_name(node)
            return raw | {key: value for key, value in config.items() if key not in raw}
        if isinstance(node, str):
            cls = self.registry.get(node)
            assert cls is not None, "the name was resolved"
            return self._raw(cls, config) | {"type": node}
        if graph := self._graph_entry(node, config):
            return graph
        if not callable(node):
            fields = {"variable": self._variables.bind(node), **config}
            return self._raw(self.registry.builtin_name(VARIABLE_TYPE), fields)
        function: Callable[..., Any] = node
        code = function_code(function)
        fields = {"name": function.__name__.strip("<>"), "code": code}
        if self._program is not None:
            self._program.converted(function, fields)
        return self._raw(self.registry.builtin_name("python"), {**fields, **config})

    def _type_name(self, cls: type[Node]) -> str:
        """Return the name under which this flow's registry has a class."""
        name, registered = cls.spec.type, self.registry.get(cls.spec.type)
        if builtin_type(cls):
            return name if registered is cls else self.registry.builtin_name(name)
        if registered is None or (builtin_type(registered) and not issubclass(cls, registered)):
            raise UnknownNodeError(
                f'The node type "{name}" of {cls.__module__} is not registered. Add it with '
                f"installed().add({cls.__name__}), or install its package."
            )
        return name

    def _tab(self) -> str:
        if (id := first_tab(self)) is not None:
            return id
        tab = new_tab(self.name, self.is_taken)
        self.insert(tab)
        return str(tab["id"])

    def _free_id(self, text: str) -> str:
        # A cell that runs again gives its nodes the IDs that they had before.
        if self._reruns is not None and (previous := self._reruns.previous_id(text)):
            return previous
        return self._vacancies.free_id(self, text, self.is_taken)

    def _free_spot(self, x: float, y: float, type: str) -> tuple[float, float]:
        return self._vacancies.free_position(self, (x, y), type, self.registry)

    # Canvas changes

    @property
    def edits(self) -> FlowEdits:
        """The canvas changes made since the code built the flow."""
        from vgd_kernel.notebook.drawn.flow_edits import FlowEdits

        self.take_edits()
        return FlowEdits(self._edit_mode.tracker)

    def settle(self) -> None:
        """Merge the code and canvas changes before the flow is run or exported.

        Raises:
            FlowError: The code and the canvas have an unresolved conflict on a field, the canvas
                changes cannot be read, or it is unclear which ones belong to this notebook.
        """
        self.take_edits()
        self._edit_mode.require_resolved()
        if self._reruns is not None:
            self._reruns.warn()

    def take_edits(self) -> None:
        """Apply the canvas changes to the flow, including those from earlier sessions."""
        # The mode is chosen on first use, because stored changes are matched to the nodes that the
        # code has built.
        if self._edit_mode is CODE_ONLY and (notebook := this_notebook()):
            self._choose_mode(notebook)
        self._edit_mode.settle()

    def _choose_mode(self, notebook: Notebook) -> None:
        """Write canvas edits into the cells if the front end can, and no changes are stored."""
        from vgd_kernel.notebook.cells.session import CellSession
        from vgd_kernel.notebook.drawn.canvas_merge import EditTracker

        flow = cast("Flow", self)
        # Only a tracker can tell whether the notebook has stored changes, so it always comes first.
        tracker = EditTracker(flow, notebook)
        self._edit_mode = tracker
        if self._program is not None and self._cell is not None and self._cell.can_be_written:
            tracker.successor = CellSession(flow, self._program, self._cell)
            tracker.settle()  # drops the changes that the code has by now
            if not (tracker.edits or tracker.store.problem):
                tracker.close()

    def find(self, id_or_name: str | NodeId) -> Mapping[str, Any]:
        """Return the entry with this ID or name; see `FlowDocument.find`."""
        id_or_name = id_or_name.id if isinstance(id_or_name, NodeId) else id_or_name
        if self._aliases.get(id_or_name) in self and self._program:  # it may be a live ID too
            is_fresh = self._program.is_spelled_out(id_or_name)
            id_or_name = self._aliases[id_or_name] if is_fresh else id_or_name
        return super().find(self._edit_mode.id_of(id_or_name))

    def entry(self, id: str) -> Mapping[str, Any]:
        """Return the entry with this ID; see `FlowDocument.entry`."""
        if id not in self:
            self._edit_mode.bring_back(id)
        return super().entry(id)

    @document_lock
    def apply(self, change: Change) -> None:
        """Apply a change and notify the observers; see `FlowDocument.apply`."""
        self._vacancies.note(change)
        super().apply(change)
        if self._program is not None:
            self._program.changed(change)
            if change.kind == "add":
                from vgd_kernel.notebook.preloading import preload_for  # a script has no use for it

                preload_for([change.after])

    remove = recorded(FlowDocument.remove)
    replace = recorded(FlowDocument.replace)

    @recorded
    def wire(self, source: str, target: str, *, port: int = 0) -> None:
        """Connect an output port to a node's input; see `FlowDocument.wire`."""
        lists_inputs = has_role(self.entry(target), "lists inputs")
        earlier = inputs_of(target, self.by_id()) if lists_inputs else []
        super().wire(source, target, port=port)
        if earlier and source not in earlier:
            order = self.entry(target).get("order") or []
            places = listed_places([*earlier, source], self.by_id(), order)
            if unlisted := [id for id in (*earlier, source) if id not in places]:
                super().update(target, {"order": [*order, *unlisted]})

    @recorded
    def unwire(self, source: str | NodeRef, target: str | NodeRef, *, port: int = 0) -> None:
        """Remove the wire between two nodes or IDs. Does nothing if the wire does not exist."""
        port = port or (source.port if isinstance(source, NodeRef) else 0)
        super().unwire(id_or_name(source), id_or_name(target), port=port)

    @recorded
    def update(self, id: str, fields: Mapping[str, Any], *, remove: Iterable[str] = ()) -> None:
        """Set or remove fields of an entry; see `FlowDocument.update`."""
        super().update(id, fields, remove=remove)
        self._edit_mode.record_fields(id, fields)

    def is_taken(self, id: str) -> bool:
        """Return whether this ID is in use, in the flow or in what the code built."""
        if self._reruns is not None and self._reruns.is_reserved(id):
            return True
        return id in self or id in self._edit_mode.as_built(self)

    def drawing(self) -> AbstractContextManager[None]:
        """Treat the changes of a block like edits on the canvas, since no cell recreates them."""
        return self._edit_mode.drawing()

    # Revisions

    def commit(self, message: str = "") -> FlowRevision:
        """Save the current state of the flow as a new revision.

        Returns:
            The new revision. It also appears in the editor's history.
        """
        self.take_edits()
        with revision_store() as store:
            return store.commit(
                self.revision_key, self, message=message, author=getpass.getuser(), now=time.time()
            )

    def revisions(self) -> Revisions:
        """Return the revisions, newest first."""
        with revision_store() as store:
            return Revisions(store.all(self.revision_key))

    def at_revision(self, number: int) -> FlowDocument:
        """Return the flow as it was at a revision.

        Raises:
            UnknownRevisionError: There is no such revision.
        """
        with revision_store() as store:
            return FlowDocument(store.entries(self.revision_key, number))

    def restore(self, number: int) -> None:
        """Restore the flow to a revision, and update any open canvas.

        Raises:
            UnknownRevisionError: There is no such revision.
        """
        self.take_edits()
        with self._edit_mode.restoring():
            self.replace(self.at_revision(number).entries())

    def diff(self, other: int | str | Path | Iterable[Mapping[str, Any]]) -> Differences:
        """Return the changes from another flow to this one.

        Args:
            other: A revision number, the path of a flow file, or a flow.

        Raises:
            UnknownRevisionError: There is no such revision.
            FlowSyntaxError: The file is not a valid flow.
        """
        if isinstance(other, int):
            other = self.at_revision(other)
        elif isinstance(other, (str, Path)):
            other = FlowDocument.from_json(Path(other).read_text(encoding="utf-8"))
        self.take_edits()
        file = Path(self.revision_key)
        before, now = (
            self._extract_secrets(without_snapshots(each), file) for each in (other, self)
        )
        return Differences(differences(before, now))

    @property
    def revision_key(self) -> str:
        """The key that revisions are stored under: the absolute path of the flow's file."""
        return str((self.path or Path(f"{self.name}.flow.json")).resolve())

    # Checks and display

    def check(self) -> tuple[Problem, ...]:
        """Validate the flow and return its problems, if any.

        It also reads the headers of local table files, and warns of columns that do not exist. It
        reports the first one in each branch, and stops at steps whose columns depend on the values.
        Of files over 2 MiB, it checks only uncompressed CSV, Parquet and SQLite.
        """
        from vgd_kernel.app import check_data
        from vgd_kernel.engine.folder import RunFolder

        problems = self._check_without_data()
        return (*problems, *check_data(self, self.registry, RunFolder.of_file(self.anchor_file())))

    def _check_without_data(self) -> tuple[Problem, ...]:
        from vgd_kernel.app import check_flow

        self.take_edits()
        return check_flow(self, self.registry, {Variables: self._variables})

    def test(self, only: str = "") -> CaseResults:
        """Run the flow's test cases in virtual time, so that delays complete instantly.

        Args:
            only: Run only the cases whose name contains this string.

        Raises:
            NodeConfigError: A test case is malformed.
        """
        from vgd_kernel.notebook.loop import engine_loop
        from vgd_kernel.testing import run_cases

        self.take_edits()
        document = FlowDocument(self._with_snapshots().entries())
        cases = run_cases(document, self.registry, only=only, file=self.anchor_file())
        return engine_loop().wait(cases, timeout_s=None)

    def svg(self) -> str:
        """Return the flow as an SVG image."""
        from vgd_kernel.toolkit.convert.svg import draw

        self.take_edits()
        mode = self._edit_mode
        return draw(
            self,
            self.registry,
            overrides=mode.overrides(),
            is_automatic=mode.is_automatic,
            direction=mode.direction,
        )

    @property
    def canvas(self) -> Canvas:
        """The flow's canvas widget, created on first access. Requires anywidget."""
        if self._canvas is None:
            from vgd_kernel.notebook.canvas import Canvas

            self.take_edits()
            self._canvas = Canvas(cast("Flow", self))
            self.serve(self._canvas)
            self._edit_mode.shown(self._canvas)
        reconnect(self._canvas.widget)
        return self._canvas

    def serve(self, desk: CanvasBackend) -> None:
        """Notify a canvas backend of this flow's future runs."""
        self._backend = desk

    def _repr_mimebundle_(self, **_: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        """Show the canvas, falling back to an SVG and then to plain text."""
        from vgd_kernel.notebook.output import output_of

        self.take_edits()
        return output_of(cast("Flow", self))

    def __repr__(self) -> str:
        from vgd_kernel.notebook.drawn.overrides import listing

        nodes = sum("wires" in entry for entry in self)
        return f'<Flow "{self.name}": {nodes} nodes>' + listing(self._edit_mode.overrides())

    # Running

    @property
    def live(self) -> LiveRun | None:
        """The most recent run started by `run`, unless it has been stopped."""
        return self._run if self._run is not None and self._run.running else None

    @property
    def last_run(self) -> LiveRun | None:
        """The run that `run` started last, even if it has ended or raised an error."""
        return self._returned_run

    def run(
        self,
        *,
        strict: bool = False,
        state: State = None,
        pins: bool | None = None,
        keep_data: bool | None = None,
        wait: bool | Literal["auto"] = False,
        parameters: Mapping[str, Any] | None = None,
    ) -> LiveRun:
        """Run the flow in this process, stopping any previous run.

        With ``wait=True``, the flow runs to its end as a job would, and an error is raised if a
        step fails. Otherwise it keeps running in the background.

        If you rerun the cell that creates the flow, this also stops the flow that it replaces.
        All nodes run. Only *Run* on the canvas reuses earlier results. A run prints at most 20
        different warnings for each node, and `LiveRun.logs` has the others.

        Args:
            strict: Do not start if a node type is unknown or a wire has no target. By default,
                these are skipped and the rest of the flow runs.
            state: A file or folder that persists node state and context between runs, or a snapshot
                (`LiveRun.snapshot`) to resume from. Any run that is using the same file is stopped.
            pins: Whether pinned nodes send their pins instead of running. A notebook uses them by
                default, and a script has to choose. Unattended runs (jobs, papermill, nbconvert,
                calls from another flow) and flows with an *offer* node always ignore pins.
            keep_data: How much data to retain for `output` and the data panel. The default retains
                as much as possible without slowing down the flow. True copies every message, which
                is slower and uses up to 1 GB. False retains nothing.
            wait: Start the sources and inject nodes, ignore pins, print warnings, and return the
                stopped run when the flow is idle. Steps have no time limit; interrupt to cancel.
                ``"auto"`` waits for a batch, but not for a flow that listens, repeats or is empty.
            parameters: Values for the parameters that the flow's tabs declare, which are converted
                to their types as in a job. They hold for this run; the flow keeps its defaults.

        Raises:
            FlowError: A parameter is unknown or of another type, or a script needs ``pins``.
            FlowInvalidError: The flow has errors; nothing was started.
            RunFailedError: With ``wait``, a step has failed.
        """
        if wait == "auto":
            wait = self._has_batch_to_run()
        if pins is None and not wait:
            from vgd_kernel.notebook.pinning import refuse_implicit_pins

            refuse_implicit_pins(self)
        run = self._start(
            self,
            strict=strict,
            state=state,
            pins=pins is not False and not wait,
            keep_data=keep_data,
            mode="job" if wait else "live",
            parameters=RunParameters.checked(self, parameters or {}, self.name),
        )
        self._hand_out(run)
        if wait:
            run._run_to_end()
        return run

    def _has_batch_to_run(self) -> bool:
        """Return whether the flow has nodes, and none of them listens or repeats."""
        from vgd_kernel.engine.planning.compile import compile_flow

        plan = compile_flow(self, self.registry, {})
        return bool(plan.nodes) and plan.is_batch

    def _hand_out(self, run: LiveRun) -> None:
        """Let the variable that gets this run follow the canvas, instead of the previous one."""
        if self._returned_run is not None:
            self._returned_run._current.flow_outputs = None
        self._returned_run = run
        run._current.flow_outputs = self._outputs

    def output(self, node: str | NodeId, port: int = 0, **options: Any) -> Any:
        """Return the last value that a node sent, which is what the canvas shows.

        If the node has no result yet, the steps that lead to it run first, for as long as they
        need. They reuse earlier results, and a live run keeps running. For the arguments, see
        `LiveRun.output`.

        After an edit or a change of a file, *pipe* and the built-in steps that read or compute run
        again. The result of an unchanged query or URL stays that of its run.

        Raises:
            UnknownNodeError: The node does not exist.
            RunFailedError: The node or a step before it has failed.
            FlowError: The node sent nothing, or a step with a side effect would have to run again.
        """
        return self._outputs.output(node, port, **options)

    def input(self, node: str | NodeId, **options: Any) -> Any:
        """Return the last value that a node received; see `output` and `LiveRun.input`."""
        return self._outputs.input(node, **options)

    @cached_property
    def _outputs(self) -> FlowOutputs:
        from vgd_kernel.notebook.outputs import FlowOutputs

        return FlowOutputs(self)

    def _current_run(self) -> LiveRun:
        """Return a run of the whole flow as it is now: the live one, updated, or a new one."""
        live = self.live
        if live is None or live.part is not None:
            return self.run(pins=True)
        if live.document.revision() != self.revision():
            live.deploy(self)
            if self._backend is not None:
                self._backend.started(live)  # the canvas is no longer ahead of the run
        return live

    def run_part(self, node: str | NodeId, part: Part = "from", msg: Any = None) -> LiveRun:
        """Run part of the flow with the other nodes disabled, stopping any previous run.

        Args:
            node: The node ID or name.
            part: ``this`` for only the node, ``from`` to include all downstream nodes, or ``to`` to
                include all upstream nodes.
            msg: The input message, which is empty by default. A value that is not a dict is sent as
                the payload. With ``to``, the upstream inject nodes are triggered instead.

        Raises:
            UnknownNodeError: The node does not exist.
            FlowInvalidError: The part has errors; nothing was started.
        """
        run = self._run_part(node, part, msg, mode="live")
        self._hand_out(run)
        return run

    def _run_part(self, node: str | NodeId, part: Part, msg: Any, *, mode: Mode) -> LiveRun:
        from vgd_kernel.notebook.pinning import with_usable_pins

        self.settle()
        id = str(self.find(node)["id"])
        document = with_usable_pins(self, pins=True)  # a pin cuts off what leads to it
        run = self._start(part_of(document, id, part), part=(part, id), mode=mode)
        if part == "to":
            run.press_starts(id)
        else:
            run._post(id, msg)
        return run

    def _start(
        self,
        document: FlowDocument,
        *,
        strict: bool = False,
        state: State = None,
        part: tuple[Part, str] | None = None,
        pins: bool = True,
        reuses: bool = False,
        keep_data: bool | None = None,
        mode: Mode = "live",
        parameters: RunParameters = DEFAULTS,
    ) -> LiveRun:
        from vgd_kernel.notebook.live_run import LiveRun
        from vgd_kernel.notebook.run_warnings import log_problems

        self.settle()
        # The check comes before the stop, so that an invalid edit leaves the previous run going.
        problems = self._refuse_invalid(parameters.applied(document), strict=strict)
        printed = self._outputs.printed_warnings()
        if mode == "job":
            log_problems(
                self.name,
                problems,
                printed,
                codes=("config", "data-loss", "missing-target", "unreachable"),
            )
        elif mode == "live":
            log_problems(self.name, problems, printed, codes=["data-loss"])
        job_flows.note_data_loss(problems)
        job_flows.note_used(self)
        self.stop()
        # Running the cell again has created a new flow, and the old one may still hold its ports.
        cell_runs.stop_replaced(self._cell, self.name)
        services: dict[type, Any] = {Variables: self._variables}
        if self._backend is not None:
            services[Results] = self._backend.freshness.results(reuses=reuses, is_part=bool(part))
        self._run = LiveRun.start(
            document,
            self.registry,
            name=self.name,
            strict=strict,
            state=state,
            inspection=self.inspection,
            part=part,
            file=self.anchor_file(),
            pins=pins,
            keep_data=keep_data,
            services=services,
            mode=mode,
            _printed=printed,
            _parameters=parameters,
        )
        self._run.document._aliases = self._aliases
        if part is None and document is self:
            again = {"strict": strict, "pins": pins, "keep_data": keep_data, "mode": mode}
            self._run._current.restart = self._restarter(parameters=parameters, **again)
        self._outputs.started(self._run)
        if mode == "canvas" and part is None and self._returned_run is not None:
            self._returned_run._follow(self._run)
        cell_runs.register(self._cell, self.name, self._run)
        cell_runs.stop_with(self._marimo_cell, self._run)
        if self._backend is not None:
            self._backend.started(self._run)
        return self._run

    def _restarter(self, **options: Any) -> Callable[[LiveRun, Chosen], LiveRun]:
        """Return the function with which a run starts its successor for some items of a loop."""
        memory, flow = self.inspection.steps, weakref.ref(self)
        began_s = memory.continued_s or time.time()

        def restart(run: LiveRun, chosen: Chosen) -> LiveRun:
            owner = flow()
            if owner is None or run.inspection.retention.run_id != run.engine.id:
                raise FlowError("Only the last run of a flow can repeat items. Run the flow again.")
            memory.continued_s, memory.chosen_items = began_s, (chosen.loop, [*chosen.numbers])
            try:
                run._follow(owner._start(owner, reuses=True, **options))
            finally:
                memory.continued_s, memory.chosen_items = None, ("", ())
            if options["mode"] == "job":
                run._run_to_end()
            else:
                run._start_first_steps()
            return run

        return restart

    def _refuse_invalid(
        self, document: FlowDocument, *, strict: bool, pinned: Container[str] = ()
    ) -> tuple[Problem, ...]:
        """Raise `FlowInvalidError` if a document cannot start, and return its other problems.

        The ``pinned`` nodes do not run, so they need no secrets.
        """
        from vgd_kernel.app import check_flow

        self._variables.release_added()
        problems = check_flow(document, self.registry, {Variables: self._variables})
        refuse(problems, strict=strict)
        for problem in problems:
            lacks_secret = problem.code == "secret" and problem.severity == "error"
            if lacks_secret and problem.node not in pinned:  # a server would reject it
                warnings.warn(str(problem), stacklevel=4)
        return problems

    @property
    def inspection(self) -> Inspection:
        """The flow's inspection state, shared across runs. Use it only on the engine's thread."""
        if self._inspection is None:
            from vgd_kernel.services.inspection import Inspection

            self._inspection = Inspection()
        return self._inspection

    def record(self, *, limit: int = 10_000) -> FlowRecording:
        """Record the latest ``limit`` messages that reach nodes, until the recording is stopped.

        If the flow is not running, it is started and recorded from its first message.
        """
        from vgd_kernel.notebook.loop import engine_loop
        from vgd_kernel.notebook.recording import FlowRecording

        engine_loop().call(self.inspection.recordings.start, limit)
        if self.live is None:
            self.run(pins=True)
        return FlowRecording(cast("Flow", self))

    def node(self, function: Callable[..., Any] | None = None, /, **facts: Any) -> Any:
        """Turn a function into a node type for this flow only; see `vgd_kernel.node`."""
        from vgd_kernel.notebook.node_types import node

        # The registry is usually the one that all flows share.
        self.registry = self.registry.copy()
        decorate = node(registry=self.registry, **facts)
        return decorate if function is None else decorate(function)

    def stop(self) -> None:
        """Stop the live run, if there is one."""
        if self._run is not None:
            self._run.stop()

    # Calls

    def call(self, msg: Message | Any = None, **where: Any) -> Message:
        """Send a message and return the response.

        A dict is sent as the message, and any other value as the payload. By default, it goes to
        the only *inject* node, and the response is what reaches the only *debug* node within 30
        seconds. To change that, pass ``input``, ``output`` or ``timeout_s``; see `LiveRun.call`.

        Uses the live run. If there is none, a temporary run is started for this call.
        """
        if self.live is not None:
            return self.live.call(msg, **where)
        with self.run(pins=True) as run:
            return run.call(msg, **where)

    async def acall(self, msg: Message | Any = None, **where: Any) -> Message:
        """The async version of `call`."""
        if self.live is not None:
            return await self.live.acall(msg, **where)
        async with self.run(pins=True) as run:
            return await run.acall(msg, **where)

    def map(self, items: Iterable[Any], **where: Any) -> list[Any]:
        """Call the flow with each item and return the responses in order; see `LiveRun.map`.

        Uses the live run. If there is none, a temporary run is started for these calls.
        """
        if self.live is not None:
            return self.live.map(items, **where)
        with self.run(pins=True) as run:
            return run.map(items, **where)

    async def amap(self, items: Iterable[Any], **where: Any) -> list[Any]:
        """The async version of `map`."""
        if self.live is not None:
            return await self.live.amap(items, **where)
        async with self.run(pins=True) as run:
            return await run.amap(items, **where)

    # Pins

    def pin(
        self,
        node: str | NodeId,
        msg: Any = UNDEFINED,
        *,
        outputs: Sequence[Any] | None = None,
        timeout_s: Duration | None = 60.0,
    ) -> None:
        """Pin a node's output: from the next run on, the node sends it instead of running.

        ``flow.pin("read")`` runs the flow up to the node and pins what each of its outputs sends.
        ``flow.pin("read", table)`` pins a value of your choice. Either replaces an earlier pin,
        including one made on the canvas.

        The pin stores the entire value with its types and is saved with the flow. The pins of a
        flow are limited to 5 MB compressed. Unattended runs ignore them, and there
        ``flow.pin("read")`` does nothing.

        A pin can hold plain data, tables, arrays, bytes, dates, decimals and Plotly figures. A
        pinned node sends whenever it normally would, or once at startup if its code sets timers.

        Args:
            node: The node ID or name.
            msg: The message for the first output. A value that is not a dict is used as the
                payload.
            outputs: Instead of ``msg``, one item per output: a message, a list of them, or None.
            timeout_s: The timeout for running the flow up to the node. None waits indefinitely.

        Raises:
            UnknownNodeError: The node does not exist.
            MessageError: A value cannot be stored without loss, contains a secret, or is too large.
            FlowError: The node has no such output, or it sent nothing.
        """
        from vgd_kernel.notebook.pinning import is_unattended, pinned_bytes
        from vgd_kernel.services.pins import write_pin

        timeout_s = to_seconds(timeout_s)
        self.settle()
        id = str(self.find(node)["id"])
        if msg is not UNDEFINED and outputs is not None:
            raise FlowError("Pass either a message or outputs= to pin(), not both.")
        available = len(self.entry(id).get("wires") or ())
        if (1 if outputs is None else len(outputs)) > available:
            raise FlowError(f'Node "{node}" has only {available} outputs, but the pin has more.')
        if outputs is not None:
            messages = [_messages(output) for output in outputs]
        elif msg is not UNDEFINED:
            messages = [[msg if isinstance(msg, dict) else {"payload": msg}]]
        elif is_unattended():
            return
        else:
            messages = self._output_of_run(id, timeout_s)
        if not any(messages):
            raise FlowError("There is no message to pin. Pass at least one, or call unpin().")
        self._set_pin(id, write_pin(messages, used_bytes=pinned_bytes(self, other_than=id)))

    def unpin(self, node: str | NodeId | None = None) -> None:
        """Unpin a node (by ID or name), or all nodes, starting with the next run.

        This includes pins that were made on the canvas.

        Raises:
            UnknownNodeError: The node does not exist.
        """
        self.settle()
        for entry in list(self) if node is None else [self.find(node)]:
            if pins_of(entry) is not None:
                self._set_pin(entry["id"], None)

    def _set_pin(self, id: str, pin: dict[str, Any] | None) -> None:
        """Set or remove a pin as a change of the code, in place of any canvas change to the pin.

        A canvas change would be merged over the code's, so it is undone first. What else the canvas
        has changed in the same field is put back afterward.
        """
        drawn = self.entry(id)
        code = self._edit_mode.as_built(self)
        built = code.entry(id) if id in code else drawn
        before = built.get("vgd")
        in_code, on_canvas = _with_pin(built, pin), _with_pin(drawn, pin)

        def write(options: dict[str, Any] | None) -> None:
            self.update(id, {"vgd": options} if options else {}, remove=() if options else ["vgd"])

        with self.drawing():
            write(before)
        write(in_code)
        with self.drawing():
            write(on_canvas)
        self.take_edits()

    def _output_of_run(self, node: str, timeout_s: float | None) -> list[list[Message]]:
        """Run the flow up to a node, next to its live run; return the node's messages by output.

        Raises:
            FlowError: The node sent nothing, or the run did not finish in time.
        """
        from vgd_kernel.notebook.live_run import LiveRun
        from vgd_kernel.notebook.loop import engine_loop
        from vgd_kernel.services.inspection import Inspection
        from vgd_kernel.services.inspection.pin_requests import last_batches

        # The node itself must run, or it would only send its earlier pin.
        entries = [without_pin(entry) if entry["id"] == node else entry for entry in self.entries()]
        inspection = Inspection()
        inspection.retention.complete.add(node)
        part = part_of(FlowDocument(entries), node, "to")
        name = reported_name(self.entry(node), self.registry.get(self.entry(node)["type"]))
        with LiveRun.start(
            part,
            self.registry,
            name=self.name,
            inspection=inspection,
            part=("to", node),
            file=self.anchor_file(),
            services={Variables: self._variables},
            _printed=self._outputs.printed_warnings(),
        ) as run:
            run.press_starts(node)
            if not run.wait(timeout_s):
                raise FlowError(
                    f'Running up to node "{name}" did not finish within {timeout_s:g} s, so '
                    "nothing was pinned. Run the flow and pin it in the data panel, or pass "
                    "timeout_s to flow.pin()."
                )
            data = engine_loop().call(inspection.retention.node_data, node)
        outputs = None if data is None else last_batches(data)
        if outputs is None:
            errors = [line.text for line in run.logs() if line.level == "error"]
            raise FlowError(
                f'Node "{name}" produced no output, so nothing was pinned. '
                + (errors[0] if errors else "Send it a message, or pass a value to flow.pin().")
            )
        return outputs


def _with_ids(value: Any) -> Any:
    if isinstance(value, list) and any(isinstance(item, NodeRef) for item in value):
        return [_with_ids(item) for item in value]
    return value.id if isinstance(value, NodeRef) else value


def _with_pin(entry: Mapping[str, Any], pin: dict[str, Any] | None) -> dict[str, Any]:
    """Return the ``vgd`` field of an entry with another pin, or with none."""
    return {**(without_pin(entry).get("vgd") or {}), **({"pin": pin} if pin else {})}


def _messages(output: Any) -> list[Message]:
    if output is None:
        return []
    messages = output if isinstance(output, list) else [output]
    if not all(isinstance(msg, dict) for msg in messages):
        raise FlowError(
            "Each item of outputs must be a message (a dict), a list of messages, or None. For "
            'example, use {"payload": value}.'
        )
    return messages


def _local_types(document: FlowDocument) -> Registry:
    """Return the installed types, with the community nodes in the folder of a new flow."""
    try:
        notebook = notebook_elsewhere()
        folder = notebook.parent if notebook else Path.cwd()
    except FileNotFoundError:  # the working directory was deleted
        return installed()
    return installed().in_folder(folder, document)
