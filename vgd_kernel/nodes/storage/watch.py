"""The watch node: tells of changed files."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from pydantic import Field

from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.folders import Input, folder_of, inputs_named
from vgd_kernel.nodes.storage._watched import Found, Mark, changes, look

LOOK_EVERY_S = 0.2
"""Between two looks; Node-RED tells of changes in steps of 0.2 s too."""


class Watch(Node):
    """Watches files and folders and reports every change.

    **Output**: a message per changed file, with its path in `payload` and `filename`, its name in
    `file`, what happened in `event` (`update`: new or changed; `remove`), what it is in `type`
    (`file`, `directory`, …, `none` if it was deleted), the `size` of a file in bytes, and the
    watched paths in `topic`. A path that does not exist at start is an error that can be caught.

    Separate several paths with commas. For a folder, its contents are watched; with *recursively*,
    subfolders too. A path may be created later.
    """

    spec = NodeSpec(
        type="watch",
        category="storage",
        color="#DEB887",
        icon="file",
        inputs=0,
        tags=("file", "folder", "change", "notify"),
        labels=(Label("{files}"),),
    )

    files: Text = text_field("", title="Files", description="Paths, separated by commas.")
    recursive: Flag = Field(default=False, title="Watch folders recursively")

    def input_files(self) -> Iterable[Input]:
        """Return what it watches."""
        return inputs_named(*self.files.split(","))

    def start(self, ctx: Context) -> Receive | None:
        """Look again and again, off the loop, one look at a time."""
        paths = [path.strip() for path in self.files.split(",")]
        topic = paths[0] if len(paths) == 1 else json.dumps(paths, separators=(",", ":"))
        places = {path: folder_of(ctx.service).locate(path) for path in paths if path}
        state: dict[str, Mark] | None = None
        looking = False
        absent: list[str] | None = None

        def compare(before: dict[str, Mark] | None) -> tuple[dict[str, Mark], list[Found]]:
            after = look(list(places.values()), recursive=self.recursive)
            return after, [] if before is None else changes(before, after)

        def missing() -> list[str]:
            return [path for path in paths if not path or not Path(places[path]).exists()]

        async def work() -> None:
            nonlocal state, looking, absent
            try:
                if absent is None or absent:  # a path that is deleted later is a change
                    now_absent = await asyncio.to_thread(missing)
                    for path in now_absent if absent is None else ():
                        ctx.error(f"Error: {path} does not exist.", {"payload": ""})
                    absent = [path for path in now_absent if absent is None or path in absent]
                state, found = await asyncio.to_thread(compare, state)
                if absent:
                    ctx.report_fault(f"{absent[0] or 'the path to watch'} does not exist")
                else:
                    ctx.report_ready()
                for change in found:
                    await ctx.room()  # nobody looks meanwhile: changes come together then
                    ctx.send(_message(change, _as_typed(change.path, places), topic, ctx.new_id()))
            finally:
                looking = False

        def tick() -> None:
            nonlocal looking
            if not looking:
                looking = True
                ctx.spawn(work(), source=True)

        ctx.report_starting("taking its first look")
        tick()
        if any(paths):
            ctx.every(LOOK_EVERY_S, tick)
        return None


def _as_typed(path: str, places: Mapping[str, str]) -> str:
    """Return a path below a watched one in the form in which that was typed."""
    for typed, place in places.items():
        if Path(path).is_relative_to(place):
            return str(typed / Path(path).relative_to(place))
    return path


def _message(change: Found, path: str, topic: str, id: str) -> Message:
    msg: dict[str, Any] = {
        "_msgid": id,
        "payload": path,
        "topic": topic,
        "file": Path(change.path).name,
        "filename": path,
        "event": change.event,
        "type": change.kind,
    }
    if change.size_bytes is not None:
        msg["size"] = change.size_bytes
    return msg
