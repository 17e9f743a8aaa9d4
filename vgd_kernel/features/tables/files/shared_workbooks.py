"""What the *write table* steps of one workbook share: the order of its sheets, and its template."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.files.file_node import locator, name_to_read
from vgd_kernel.features.tables.formats.options import TableError
from vgd_kernel.model import Context
from vgd_kernel.toolkit.runtime.platform_context import platform

if TYPE_CHECKING:
    from vgd_kernel.features.tables.formats.writing import Style
    from vgd_kernel.features.tables.nodes.write_table import WriteTable


def workbook_style(node: WriteTable, ctx: Context) -> Style:
    """Return a step's settings, with the path of its template and the sheets of the other steps.

    Raises:
        FlowError: The steps of its file name different templates, or it may not read the template.
    """
    entries = platform(ctx).same_type()
    earlier_sheets: list[str] = []
    for id, (entry, config) in entries.items():
        if id == ctx.id:
            break
        # a step that is left out of this run may add its sheet later
        earlier_sheets.append(str(getattr(config, "sheet", entry.get("sheet") or "")))
    configs: list[Any] = [config for _, config in entries.values() if config is not None]
    steps = [node, *(each for each in configs if node.path and _is_same(each.path, node.path))]
    template, *others = [step.template.strip() for step in steps if step.template.strip()] or [""]
    if different := [other for other in others if not _is_same(other, template)]:
        raise TableError(
            f"The steps that write {node.path} have different templates, {template} and "
            f"{different[0]}. Use one template for each workbook.",
            field="template",
        )
    if "://" in template:
        raise TableError("A template must be a local file. Download it first.", field="template")
    if template:
        locate = locator(ctx)
        name = name_to_read(template, ctx.env, ctx.time(), locate)
        template = os.path.expanduser(locate(name))  # noqa: PTH111 - never raises
    return replace(
        node.file_style(),
        template=template,
        earlier_sheets=tuple(earlier_sheets),
        run_sheets=tuple(step.sheet for step in steps if not step.append),
        appended_sheets=tuple(step.sheet for step in steps if step.append),
    )


def _is_same(path: str, other: str) -> bool:
    return os.path.normpath(path.strip()) == os.path.normpath(other.strip())
