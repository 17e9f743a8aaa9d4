"""Traits: the methods and flags with which a node type describes its behavior, with defaults.

`Traits` is a base class of `Node`, and `CategoryTraits` of `NodeSpec`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Any, ClassVar, Literal

if TYPE_CHECKING:
    from vgd_kernel.model.node import FindService, NodeSpec, Role

PUBLIC_TRAITS = ("defers_done", "knows_senders", "may_not_match", "outlasts_batches", "passes_once")
"""The traits that packages can rely on. The others are for built-in types, and may change."""


class Traits:
    """What a node type can tell the platform about its behavior.

    Override a property with a constant, as in ``defers_done: ClassVar[bool] = True``, or with a
    property if the answer depends on a field. To ask a class instead of a node, use `declares`.
    """

    if TYPE_CHECKING:  # `Node` has it
        spec: ClassVar[NodeSpec]

    # Delivery

    @property
    def defers_done(self) -> bool:
        """Whether a message is complete only when the node calls ``ctx.done``."""
        return False

    @property
    def knows_senders(self) -> bool:
        """Whether each message has its sender's ID under `SENDER`.

        If a type computes this, all its nodes get the ID, and must remove it from the message.
        """
        return False

    @property
    def knows_remote_senders(self) -> bool:
        """Whether messages from other workers have their sender's ID too."""
        return False

    @property
    def takes_turns(self) -> bool:
        """Whether the effects of one message are queued before it takes the next, as in switch."""
        return False

    @property
    def drains(self) -> bool:
        """Whether it handles its queued messages before it stops."""
        return False

    @property
    def always_returns(self) -> bool:
        """Whether its handler always ends, so that a long call is not taken for an endless loop."""
        return False

    @property
    def sees_only_message(self) -> bool:
        """Whether its output depends only on its message, and it has no side effects."""
        return self.spec.passes_through

    @property
    def is_silent(self) -> bool:
        """Whether no step waits for a branch that begins at it."""
        return False

    def takes_deferred(self, sender: str) -> bool:
        """Return whether it accepts a table that is not computed yet from a sender."""
        return False

    def works_on_parts(self) -> bool:
        """Return whether it accepts a table that the cluster has yet to compute."""
        return False

    def copies_table(self) -> bool:
        """Return whether it gives its code only a copy of the table that it receives."""
        return False

    # Requests that wait for a response

    @property
    def passes_once(self) -> bool:
        """Whether it sends a message on in one step, and keeps no copy that could respond later."""
        return self.spec.passes_through

    @property
    def may_not_match(self) -> bool:
        """Whether it can drop a message that matches none of its outputs."""
        return False

    @property
    def branch_names(self) -> Sequence[str]:
        """The name of each output, for messages about unwired ones."""
        return ()

    # Forms

    @property
    def outlasts_batches(self) -> bool:
        """Whether a submission neither restarts it nor waits for it."""
        return False

    @property
    def free_text_fields(self) -> Sequence[str]:
        """The fields that may hold any text that a visitor types, because it never becomes code."""
        return ()

    # Loops

    @property
    def item_text_fields(self) -> Sequence[str]:
        """The fields besides `free_text_fields` that may hold any text of an item."""
        return ()

    @property
    def serves_many_items(self) -> bool:
        """Whether it keeps running between items, because it loads code or a model at its start."""
        return False

    @staticmethod
    def version_fields(entry: Mapping[str, Any], service: FindService) -> Mapping[str, Any]:
        """Return fields that identify the model that an entry uses now, for a loop; it blocks."""
        return {}

    @property
    def has_budget(self) -> bool:
        """Whether it limits what all nodes of the run may spend, which one process must count."""
        return False

    @property
    def is_idempotent(self) -> bool:
        """Whether an item that was lost with its worker may run it again, although it writes."""
        return False

    def written_targets(self) -> Iterable[tuple[str, str]]:
        """Return the path, and the sheet or table if any, of each thing that it may replace."""
        return ()

    # Effects, which `toolkit.runtime.repetition` combines with the spec

    def is_pure(self) -> bool:
        """Return whether its result depends only on its settings, its input and local files."""
        return False

    def writes(self) -> bool:
        """Return whether it changes something outside. Unless overridden, the spec decides."""
        return False

    @property
    def is_query(self) -> bool:
        """Whether its settings make it only read, although its type can also write."""
        return False

    # Logs and traces

    @property
    def is_muted(self) -> bool:
        """Whether it is a debug node that ignores messages until it is switched on."""
        return False

    @property
    def shows_empty_name(self) -> bool:
        """Whether its errors and statuses include an empty name, as some do in Node-RED."""
        return False

    @property
    def starts_traces(self) -> bool:
        """Whether a flow that contains it is traced. It must be a constant."""
        return False

    @property
    def reports_load(self) -> bool:
        """Whether a job's log shows its info lines, which say what it has loaded."""
        return False

    # Checks and analyses

    @property
    def applies_to_flow(self) -> bool:
        """Whether it is a config node that has an effect even if no node selects it."""
        return False

    @property
    def check_note(self) -> str:
        """A note for ``vgd check`` about settings that work, but may not be intended."""
        return ""

    @property
    def source_advice(self) -> str:
        """How to make it a source, for the messages about a node that nothing starts."""
        return ""

    @property
    def may_name_columns(self) -> bool:
        """Whether it may pass a table on, for the next node to ask a model about each row."""
        return False

    @property
    def reads_markdown(self) -> bool:
        """Whether it shows a text payload as Markdown; see `vgd_kernel.model.message.MARKDOWN`."""
        return False

    def missing_setting(self) -> tuple[str, str] | None:
        """Return the empty field that makes a table step do nothing, and how to fill it in."""
        return None

    def comparisons(self, text: str) -> Iterable[set[str]]:
        """Return the columns of each comparison with a string, for an earlier *read table*."""
        return ()


class _Default:
    """A trait's default, which gives way to a package's field of the same name.

    It is invisible on the class, where pydantic would warn of it and make it the field's default.
    Unlike a property, it has no ``__set__``, so the field's value takes precedence.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self.__wrapped__ = vars(Traits)[name]
        self.__doc__ = self.__wrapped__.__doc__

    def __get__(self, node: Traits | None, owner: type | None = None) -> Any:
        if node is None:
            raise AttributeError(self._name)
        return self.__wrapped__.__get__(node, owner)


TRAITS = tuple(name for name in vars(Traits) if not name.startswith("_"))
for _name in TRAITS:
    setattr(Traits, _name, _Default(_name))

TypeTrait = Literal[
    "branch_names", "check_note", "comparisons", "copies_table", "is_query", "is_silent",
    "knows_senders", "may_name_columns", "missing_setting", "reads_markdown", "reports_load",
    "starts_traces", "takes_deferred", "version_fields", "works_on_parts", "writes",
]  # fmt: skip
"""The traits that are looked up on a class."""


def declares(cls: type | None, trait: TypeTrait) -> bool:
    """Return whether a type sets a trait to true, or computes it. A field does not count."""
    return _has_true_attribute(cls, trait)


@lru_cache(maxsize=4096)  # pydantic takes microseconds to miss an attribute
def _has_true_attribute(cls: Any, name: str) -> bool:
    return bool(getattr(cls, name, False))


class CategoryTraits:
    """What follows from a type's palette category. No other code decides by the category."""

    __slots__ = ()

    if TYPE_CHECKING:
        type: str
        category: str
        roles: tuple[Role, ...]

    @property
    def handles_tables(self) -> bool:
        """Whether it reads, transforms or writes tabular data."""
        return self.category == "data"

    @property
    def sends_one_table(self) -> bool:
        """Whether it handles tables, and sends at most once for each message."""
        return self.handles_tables and "stream" not in self.roles

    @property
    def is_table_step(self) -> bool:
        """Whether it handles one whole table at a time, and never collects messages."""
        return self.sends_one_table and "collector" not in self.roles

    @property
    def regroups_messages(self) -> bool:
        """Whether it splits or collects sequences, so that its outputs may have other IDs."""
        return self.category == "sequence"

    @property
    def collects_sequences(self) -> bool:
        """Whether it waits for several messages of a sequence."""
        return self.regroups_messages and self.type != "split"

    @property
    def listens_as_source(self) -> bool:
        """Whether a source of this type waits for events from outside."""
        return self.category in ("network", "storage")

    @property
    def delivers_outside(self) -> bool:
        """Whether it hands a message to the outside, so that what it sends on is an answer."""
        return self.category in ("network", "storage", "agents")

    @property
    def calls_services(self) -> bool:
        """Whether it may call a model or a server, if only through a config node."""
        return self.category in ("ai", "agents", "network")

    @property
    def is_conversation_part(self) -> bool:
        """Whether it is a model or works with one, unlike the flow's own logic around them."""
        return self.category == "ai"

    @property
    def may_name_models(self) -> bool:
        """Whether its fields may refer to chat models or embedding models."""
        return self.category in ("ai", "documents")

    @property
    def may_create_files(self) -> bool:
        """Whether it may create a file that its fields mention."""
        return self.category != "common"

    @property
    def may_use_relative_paths(self) -> bool:
        """Whether a built-in type may leave relative paths to libraries."""
        return self.category not in ("common", "function", "network", "parser", "sequence")
