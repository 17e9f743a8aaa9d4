"""Prints an HTML page to PDF with a locally installed Chromium.

Source of the switches: Chromium, ``headless/README.md`` and ``components/headless``.
"""

import re
import shutil
import tempfile
from pathlib import Path

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.host import is_root
from vgd_kernel.system.process import TimeoutExpired, last_lines, run
from vgd_kernel.toolkit.python.libraries import is_image

BROWSERS = (
    "chromium-headless-shell", "chrome-headless-shell", "chromium", "chromium-browser",
    "google-chrome", "google-chrome-stable", "chrome", "microsoft-edge", "msedge",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    r"C:\Program Files (x86)\Microsoft\Edge\Application\msedge.exe",
)  # fmt: skip
"""Programs that are looked for, in this order; macOS and Windows have none on PATH."""

_SWITCHES = (
    "--headless", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-sync",
    "--disable-extensions", "--disable-background-networking", "--disable-component-update",
    "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND", "--no-pdf-header-footer",
    "--virtual-time-budget=30000",  # virtual time, which skips ahead while the page waits
)  # fmt: skip

_POLICY = (
    '<meta http-equiv="Content-Security-Policy" content="default-src \'none\'; '
    "script-src 'unsafe-inline' 'unsafe-eval'; style-src 'unsafe-inline'; "
    'img-src data: blob:; font-src data:">'
)
"""The page loads nothing from outside itself, such as a file of this machine."""

_DOCTYPE = re.compile(r"\s*<!doctype[^>]*>", re.IGNORECASE)


class PdfError(PlatformError):
    """No browser is installed, or it failed to print the page."""


def find_browser() -> str:
    return next(filter(None, map(shutil.which, BROWSERS)), "")


def to_pdf(html: str, *, browser: str = "", timeout_s: float = 120) -> bytes:
    """Return a self-contained page as PDF; its scripts run, without a network. It blocks.

    Args:
        html: The page. Its ``@page`` rule sets the size of the paper.
        browser: Name or path of a Chromium, Chrome or Edge; empty: the first of `BROWSERS`.
        timeout_s: How long the browser may take.

    Raises:
        PdfError: There is no such browser, or it failed.
    """
    program = shutil.which(browser) if browser else find_browser()
    if not program and is_image():
        raise PdfError(
            "Cannot create the PDF: this container image has no browser. Save the report as HTML, "
            "and print it from your own browser."
        )
    if not program:
        raise PdfError(
            f"Cannot create the PDF: {browser or 'Chromium, Chrome or Edge'} was not found on the "
            "PATH. Install a browser (apt install chromium), or open the HTML page and print it."
        )
    start = doctype.end() if (doctype := _DOCTYPE.match(html)) else 0
    with tempfile.TemporaryDirectory(prefix="vgd-pdf-", ignore_cleanup_errors=True) as folder:
        page, pdf = Path(folder, "page.html"), Path(folder, "page.pdf")
        page.write_text(html[:start] + _POLICY + html[start:], "utf-8-sig", "replace", newline="\n")
        command = [program, *_SWITCHES, f"--user-data-dir={folder}/profile"]
        if is_root():
            command.append("--no-sandbox")  # Chromium does not start as root with it
        output = _run([*command, f"--print-to-pdf={pdf}", page.as_uri()], timeout_s)
        if not pdf.exists():
            last = last_lines(output) or "no message"
            raise PdfError(
                f"Cannot create the PDF: {program} exited without producing one ({last}). Check "
                "that it starts."
            )
        return pdf.read_bytes()


def _run(command: list[str], timeout_s: float) -> bytes:
    """Run the browser until it and its child processes exit; return its output."""
    with tempfile.TemporaryFile() as log:
        try:
            run(command, timeout_s=timeout_s, stdout=log, stderr=log, start_new_session=True)
        except TimeoutExpired:
            raise PdfError(
                f"Cannot create the PDF: {command[0]} timed out after {timeout_s:g} s. Reduce the "
                "number of points or rows."
            ) from None
        except OSError as error:
            raise PdfError(
                f"Cannot create the PDF: {command[0]} failed to start: {error.strerror}."
            ) from None
        log.seek(0)
        return log.read()
