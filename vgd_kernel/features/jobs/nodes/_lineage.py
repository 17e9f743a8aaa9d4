"""Describes the work before a step, so that a cached run is reused only after the same work."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from itertools import combinations
from pathlib import Path

from vgd_kernel.features.jobs.nodes._branches import branches_of, leading_to
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.message import RUN_IDS
from vgd_kernel.model.runtime.folders import Input, folder_of, inputs_named
from vgd_kernel.model.runtime.platform_context import platform
from vgd_kernel.model.services import RESUMED_SINCE
from vgd_kernel.system.live_files import file_digest, write_ahead_log

_WRITERS = ("write table", "file")
"""Node types that may compute a file's name, which they pass on in ``msg.filename``."""


async def lineage_of(ctx: Context, msg: Message) -> list[str]:
    """Return the runs of all earlier steps, and the settings and files of other earlier nodes."""
    carried = msg.get(RUN_IDS)
    runs = dict(carried) if isinstance(carried, dict) else {}
    settings, files = [], list[Input]()
    upstream = platform(ctx).upstream()
    for id, node in sorted(upstream.items()):
        config = node.config
        if config is None or id == ctx.id or builtin_type(config) in ("inject", "junction"):
            continue
        if not config.spec.step:
            settings.append(config.model_dump_json(exclude={"name"}))
            files += (Input(f"{it.name}.py") if it.is_module else it for it in config.input_files())
            if builtin_type(config) in _WRITERS and isinstance(name := msg.get("filename"), str):
                files += inputs_named(name, access="write")
        elif run_id := getattr(ctx.shared(id), "run_id", ""):
            runs.setdefault(id, run_id)  # a node in between may have replaced the message
    needed = {each.step for each in branches_of(upstream, ctx.id) if each.always_sends} - {""}
    is_cut_off = any(node.is_wired and not node.senders for node in upstream.values())
    if needed - runs.keys() or (is_cut_off and ctx.env(RESUMED_SINCE) == "inf"):
        settings.append(platform(ctx).run_id)  # this run began midway, after unknown work
    stamps = await asyncio.to_thread(_stamps, files, folder_of(ctx.service).path.joinpath)
    return [*sorted(map(str, runs.values())), *settings, *stamps]


def ambiguous_results(ctx: Context, msg: Message) -> dict[str, str]:
    """Return a warning for each result to which steps on separate branches give other values."""
    upstream, warnings = platform(ctx).upstream(), {}
    steps = {id: results for id, results in msg["steps"].items() if id in upstream}
    for one, other in combinations(steps, 2):
        if one in leading_to(upstream, other) or other in leading_to(upstream, one):
            continue
        for name in steps[one].keys() & steps[other].keys():
            if repr(steps[one][name]) != repr(steps[other][name]):
                warnings[name] = (
                    f'"{upstream[one].label}" and "{upstream[other].label}" pass different values '
                    f"for the parameter {name!r}, and only one is used. Rename one of the results."
                )
    return warnings


def is_followed_by_reader(ctx: Context) -> bool:
    """Return whether the messages of a node lead to a step, or a node that reads files."""
    reached = [ctx.id]
    for id in reached:  # it grows
        for receiver, config in platform(ctx).receivers(id):
            files = config.input_files() if config else ()
            if (config and config.spec.step) or any(file.access == "read" for file in files):
                return True
            if receiver not in reached:
                reached.append(receiver)
    return False


def _stamps(files: Iterable[Input], locate: Callable[[str], Path]) -> list[str]:
    stamps = []
    for each in dict.fromkeys(files):
        path = locate(each.name)
        try:
            if each.access == "read" or not path.is_file():
                status = (write_ahead_log(path) or path).stat()
                stamps.append(f"{status.st_size} {status.st_mtime_ns}")
            else:  # it is written anew in each run
                stamps.append(file_digest(path))
        except (OSError, ValueError):
            stamps.append("")  # a pattern or a missing file, which its own node reports
    return stamps
