"""Collects the named tables that reach an sql node on several wires."""

import contextlib
from collections.abc import Iterator, Sequence

from vgd_kernel.features.sql.writing.incoming import is_table
from vgd_kernel.features.tables.steps.frames import table_payload
from vgd_kernel.features.tables.steps.matcher import MAX_WAITING, InputTable, Matcher
from vgd_kernel.features.tables.steps.waiting_tables import WaitingTables
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import SENDER, step_results
from vgd_kernel.toolkit.runtime.platform_context import platform


class InputTables:
    """Names the tables that reach an sql node, and merges each group into one message."""

    def __init__(self, ctx: Context, names: Sequence[str]) -> None:
        """Restore the tables that were waiting before a restart."""
        self._ctx = ctx
        self._names = list(dict.fromkeys(names))
        self._matcher = Matcher()
        self._waiting = WaitingTables(ctx, self._matcher, names)

    @contextlib.contextmanager
    def adding(self, msg: Message) -> Iterator[Message | None]:
        """Yield the first table's message with all tables as its payload, once all are there.

        Raises:
            MessageError: The message has none of the tables.
        """
        table = InputTable(self._name_of(msg), msg, self._ctx.time())
        group = self._matcher.match_pairwise(table, self._names)
        chosen = {each.input: each.msg for each in group}
        if missing := ", ".join(name for name in self._names if name not in chosen):
            self._wait(table.input, missing)
            yield None
            return
        self._ctx.status()
        self._warn_of_newer_tables(table.input)
        with self._waiting.using(group, table):
            yield self._merged(chosen)

    def _wait(self, own: str, missing: str) -> None:
        if len(queue := self._matcher.at(own)) > MAX_WAITING:
            self._matcher.drop(queue[0].msg)
            text = f"{MAX_WAITING} tables are waiting for {missing}, so the oldest was dropped."
            self._ctx.error(MessageError(text), queue[0].msg)
        self._ctx.status("blue", "ring", f"waiting for {missing}")

    def _warn_of_newer_tables(self, own: str) -> None:
        for name in self._names:
            if self._matcher.at(name) and frozenset((name, own)) not in self._matcher.twins:
                text = f"A newer table {name} is waiting. Tables are matched in arrival order."
                self._ctx.log(text, level="warn")

    def _merged(self, chosen: dict[str, Message]) -> Message:
        first = chosen[self._names[0]]
        merged = {**first, "payload": {name: table_payload(each) for name, each in chosen.items()}}
        merged |= step_results(chosen.values())
        lists = [
            each["warnings"] for each in chosen.values() if isinstance(each.get("warnings"), list)
        ]
        if lists:
            merged["warnings"] = [warning for each in lists for warning in each]
        return merged

    def _name_of(self, msg: Message) -> str:
        sender = msg.get(SENDER, "")
        labels = dict(platform(self._ctx).senders).get(sender), sender, msg.get("topic")
        name = next(
            (each for each in labels if isinstance(each, str) and each in self._names), ""
        ) or self._inherited_name(sender)
        if not name:
            raise MessageError(
                f"The message is none of the input tables ({', '.join(self._names)}). Give the "
                "sending node one of these names, or set msg.topic to it."
            )
        if not is_table(msg.get("payload")):
            raise MessageError(f"The payload for {name} must be a table or a list of objects.")
        return name

    def _inherited_name(self, sender: str) -> str:
        """Return the name of the input table upstream of a sender, or "" if it is ambiguous."""
        nodes = platform(self._ctx).upstream()

        def nearest(start: str) -> set[str]:
            names, reached = set[str](), [start]
            for id in reached:
                own = {id, getattr(nodes[id].config, "name", "")} & set(self._names)
                names |= own
                reached += [each for each in nodes[id].senders if not own and each not in reached]
            return names

        by_sender = {id: nearest(id) for id in nodes[self._ctx.id].senders}
        names = by_sender.pop(sender, set())
        names -= {name for each in by_sender.values() if len(each) == 1 for name in each}
        return names.pop() if len(names) == 1 else ""
