"""Turns the report of a run into email attachments."""

import re
from collections.abc import Callable, Collection
from functools import partial
from pathlib import Path

from vgd_kernel.features.jobs.mail import MAX_BYTES, Attachment
from vgd_kernel.features.jobs.model import AttachmentKind
from vgd_kernel.features.jobs.run_report import RunReport
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.live_files import open_content

_NO_TABLES = 'No tables are attached: the run saved none to vgd.output(). Flows use "send email".'


def attach_report(
    report: RunReport, name: str, kinds: Collection[AttachmentKind]
) -> tuple[list[Attachment], list[str]]:
    """Return the attachments, and a sentence for each one that is omitted. Blocks.

    The email is worth sending without them, so nothing is raised. If no PDF can be made, the HTML
    page replaces it. Both are named after the job's ``name``.
    """
    attachments: list[Attachment] = []
    remarks: list[str] = []

    def add(file: str, read: Callable[[], bytes]) -> bool:
        try:
            content = read()
        except (VgdError, OSError) as error:
            remarks.append(f"{file} is not attached: {error}")
            return False
        if len(content) + sum(len(each.content) for each in attachments) > MAX_BYTES:
            limit = f"{MAX_BYTES / 1e6:g} MB"
            remarks.append(
                f"{file} is not attached: an email's attachments are limited to {limit} in total."
            )
        else:
            attachments.append(Attachment(file, content))
        return True

    stem = file_stem(name)
    lacks_pdf = "pdf" in kinds and not add(f"{stem}.pdf", report.pdf)
    if "html" in kinds or lacks_pdf:
        add(f"{stem}.html", report.page)
        for file, path in list(report.pages().items())[1:]:
            add(file.replace("/", "-"), partial(_read_limited, path))
    if "tables" in kinds:
        tables = report.tables()
        remarks += [] if tables else [_NO_TABLES]
        for file, path in tables.items():
            add(file.replace("/", "-"), partial(_read_limited, path))
    return attachments, remarks


def file_stem(name: str) -> str:
    """Return a job's name as a safe file name.

    >>> file_stem('Woche 3: "Süd"/Nord')
    'Woche 3 Süd Nord'
    """
    return " ".join(re.sub(r"[^\w.()+-]", " ", name).split())[:100] or "report"


def _read_limited(path: Path) -> bytes:
    """Read a file, up to one byte more than the size limit."""
    with open_content(path) as file:
        return file.read(MAX_BYTES + 1)
