"""The state of the watched frames, and the limits on their functions and loops."""

import weakref
from dataclasses import dataclass, field
from types import FunctionType
from typing import Any

from vgd_kernel.features.tables.watching.recording.rewrite import Site
from vgd_kernel.features.tables.watching.steps import Conversion, Operation, Place, Step, Table

# The limits are counts and not times, so that the same code always has the same steps. The first
# few turns would not do, because the faulty file may be the 29th.
MAX_STEPS = 5000
"""A cell with this many steps watches no further call or turn."""
MAX_TABLES = 1000
MAX_IDLE_TURNS = 100


@dataclass(eq=False)
class Allowance:
    """What a function or a loop has made in this cell, including all that it has called."""

    table_count: int = 0
    turn_count: int = 0
    idle_count: int = 0
    is_spent: bool = False

    def take_turn(self, step_count: int) -> bool:
        """Count a turn or a call, and return whether it is watched."""
        self.turn_count += 1
        self.idle_count += 1
        has_enough = self.table_count >= MAX_TABLES or step_count >= MAX_STEPS
        self.is_spent = self.is_spent or has_enough or self.idle_count > MAX_IDLE_TURNS
        return not self.is_spent

    def count_table(self) -> None:
        self.table_count += 1
        self.idle_count = 0


@dataclass(frozen=True, slots=True)
class Context:
    """The calls and turns that have led to some code, outermost first.

    Attributes:
        calls: The site of each call, and that of the body that it has started.
        owners: The functions and loops whose allowances its tables count toward.
    """

    calls: tuple[tuple[Site, Site], ...] = ()
    turn: tuple[int, ...] = ()
    owners: frozenset[Site] = frozenset()

    def in_call(self, call: Site, body: Site, number: int) -> Context:
        """Return that of a function's body. A recursion's calls are the turns of its first one."""
        if (call, body) not in self.calls:
            return Context((*self.calls, (call, body)), self.turn, self.owners | {body})
        calls = self.calls[: self.calls.index((call, body)) + 1]
        return Context(calls, (number,), self.owners)


@dataclass(eq=False)
class Statement:
    """The state of a running statement.

    Attributes:
        operands: The recorded values that wait for the expression around them.
        callees: The functions of the calls whose arguments are being evaluated.
        uses: The steps and conversions that no step has taken as its own yet, and where they were.
        tables: The tables that it has used, and may change.
        compared: The steps that are known to be equal to their tables.
        nodes: The steps of each site in the current turn.
        turns: The current turn of itself, if it is a loop, and of its running comprehensions.
        watched: Its calls and comprehensions whose insides are watched.
        takes_arrays: Whether its unwatched code may take the arrays of its tables.
        unwatched: Its last loop or call, which is taken for the cause of changes to its tables.
    """

    site: Site | None = None
    operands: dict[Site, Any] = field(default_factory=dict)
    callees: dict[Site, FunctionType | None] = field(default_factory=dict)
    uses: list[tuple[Place, Step | Conversion]] = field(default_factory=list)
    tables: dict[Step, weakref.ref[Table]] = field(default_factory=dict)
    compared: set[Step] = field(default_factory=set)
    nodes: dict[Site, list[Step]] = field(default_factory=dict)
    turns: dict[Site, int] = field(default_factory=dict)
    watched: set[Site] = field(default_factory=set)
    stores_in_table: bool = False
    unwatched: tuple[Site, Operation] | None = None
    takes_arrays: bool = False


@dataclass(eq=False)
class Frame:
    """A running cell or function. It does not refer to Python's frame, which holds variables.

    Attributes:
        statements: The running loops, and then the statement in the innermost one.
    """

    id: int
    start: Context = field(default_factory=Context)
    statements: list[Statement] = field(default_factory=list)

    def context(self) -> Context:
        turns = {loop: turn for each in self.statements for loop, turn in each.turns.items()}
        start = self.start
        return Context(start.calls, (*start.turn, *turns.values()), start.owners.union(turns))
