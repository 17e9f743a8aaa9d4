"""A real JupyterLab in a real browser: servers, pages, and which tests share them.

To start a server and load its page is most of the work of a short test. So tests with the mark
``shared`` use one server and one page, one after the other; their files have names of their own.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from http import HTTPStatus
from pathlib import Path

import programs
import pytest
from lab_driver import ARTIFACTS, CHROMIUM_FLAGS, Lab, browser_path, make_lab, tidy
from page_scripts import KEEP_WAITING
from patience import PATIENCE_MS, PATIENCE_S
from playwright._impl.assertions import LocatorAssertions
from playwright._impl.frame import Frame
from playwright.sync_api import Browser, Page, Response, expect, sync_playwright

expect.set_options(timeout=PATIENCE_MS)

_call_expect = LocatorAssertions._call_expect


async def _expect_once_there(self, expression, options, title):
    """Wait for an element before an assertion polls it.

    Each poll that misses its element describes the whole page, for the message of a failure that
    rarely comes. That was a quarter of the browser's work.
    """
    is_of_many = expression == "to.have.count" or expression.endswith(".array")
    if not (is_of_many or options["isNot"] or expression in ("to.be.hidden", "to.be.detached")):
        await self._actual_locator.first.wait_for(state="attached", timeout=options["timeout"])
    return await _call_expect(self, expression, options, title)


LocatorAssertions._call_expect = _expect_once_there

_evaluate = Frame.evaluate


async def _evaluate_in_time(self, *arguments, **options):
    """Fail one test, with a screenshot, if its script hangs. Playwright would wait for ever."""
    async with asyncio.timeout(PATIENCE_S):
        return await _evaluate(self, *arguments, **options)


Frame.evaluate = _evaluate_in_time

_server_errors: list[str] = []


def _watching(create: Callable) -> Callable:
    """Wrap a method of `Browser`, so that the contexts which tests open themselves count too."""

    def note(response: Response) -> None:
        if response.status == HTTPStatus.INTERNAL_SERVER_ERROR:
            _server_errors.append(f"{response.request.method} {response.url}")

    def watched(self, **options):
        created = create(self, **options)
        getattr(created, "context", created).on("response", note)
        return created

    return watched


Browser.new_context = _watching(Browser.new_context)
Browser.new_page = _watching(Browser.new_page)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    """Fail a test whose browser has received a response of 500, even if no page shows it."""
    try:
        result = yield
    finally:
        errors = _server_errors.copy()
        _server_errors.clear()
    assert not errors, f"The server responded with 500 to: {', '.join(errors)}"
    return result


VIEWPORT = {"width": 1400, "height": 950}
FAILED = pytest.StashKey[bool]()
BRIEF_PAGES = (
    "--js-flags=--no-turbofan --no-maglev --min-semi-space-size=64 --initial-old-space-size=512"
)
"""A test's page lives too briefly for optimised code and small heaps to pay. Not for benchmarks."""


@pytest.fixture(scope="session")
def end() -> Iterator[Callable[[Lab], None]]:
    """What stops a server, for which the next tests do not wait: it can take seconds."""
    with ThreadPoolExecutor() as threads:
        stops: list[Future[None]] = []
        yield lambda server: stops.append(threads.submit(server.stop))
        for stop in stops:
            stop.result()


def lifetime(fixture_name: str, config: pytest.Config) -> str:
    """Return for how long a browser lives: for the session only where all tests are in this folder.

    Playwright keeps an event loop running in this thread, so that other tests could not start one.
    """
    here = Path(__file__).parent
    is_alone = all(Path(argument).resolve().is_relative_to(here) for argument in config.args)
    return "session" if is_alone else "module"


def is_shared(request: pytest.FixtureRequest) -> bool:
    return request.node.get_closest_marker("shared") is not None


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item):
    report = yield
    item.stash[FAILED] = report.failed
    return report


@pytest.fixture(scope=lifetime)
def shared_lab(
    tmp_path_factory: pytest.TempPathFactory, end: Callable[[Lab], None]
) -> Iterator[Lab]:
    server = make_lab(tmp_path_factory.mktemp("lab"), collaborative=True)
    server.start()
    yield server
    end(server)


@pytest.fixture(scope="module")
def lab(
    request: pytest.FixtureRequest,
    tmp_path_factory: pytest.TempPathFactory,
    end: Callable[[Lab], None],
) -> Iterator[Lab]:
    """A JupyterLab as `make lab RTC=1` gives it: the shared one, or one for a file."""
    if is_shared(request):
        yield request.getfixturevalue("shared_lab")
        return
    server = make_lab(tmp_path_factory.mktemp("lab"), collaborative=True)
    server.start()
    yield server
    end(server)


@pytest.fixture
def plain_lab(tmp_path: Path, end: Callable[[Lab], None]) -> Iterator[Lab]:
    """A JupyterLab without jupyter-collaboration."""
    server = make_lab(tmp_path, collaborative=False)
    server.start()
    yield server
    end(server)


@pytest.fixture(scope=lifetime)
def browser() -> Iterator[Browser]:
    """One headless Chromium: Debian's."""
    programs.require("chromium")
    path = browser_path()
    with sync_playwright() as playwright:
        chromium = playwright.chromium.launch(
            executable_path=path, args=[*CHROMIUM_FLAGS, BRIEF_PAGES]
        )
        yield chromium
        chromium.close()


def new_page(browser: Browser) -> Page:
    """Open a page of its own context, in which nothing glides away under the mouse."""
    context = browser.new_context(viewport=VIEWPORT, reduced_motion="reduce")
    context.set_default_timeout(PATIENCE_MS)
    context.add_init_script(KEEP_WAITING)
    return context.new_page()


@pytest.fixture
def other_page(browser: Browser, request: pytest.FixtureRequest) -> Iterator[Page]:
    """The page of a second person."""
    other = new_page(browser)
    yield other
    if request.node.stash[FAILED]:
        with contextlib.suppress(Exception):
            other.screenshot(path=ARTIFACTS / f"{request.node.name}-other.png")
    other.context.close()


@pytest.fixture(scope=lifetime)
def spare_pages(browser: Browser) -> list[Page]:
    """The page of the shared JupyterLab, between two tests."""
    return []


@pytest.fixture
def page(
    browser: Browser, spare_pages: list[Page], request: pytest.FixtureRequest
) -> Iterator[Page]:
    """A fresh page, or the shared one; after a failure its picture is under tests/artifacts."""
    lab = request.getfixturevalue("lab") if "lab" in request.fixturenames else None
    shares = lab is not None and is_shared(request)
    here = spare_pages.pop() if shares and spare_pages else new_page(browser)
    yield here
    if request.node.stash[FAILED]:
        with contextlib.suppress(Exception):
            here.screenshot(path=ARTIFACTS / f"{request.node.name}.png")
    elif shares:
        for other in here.context.pages[1:]:
            other.close()
        here.set_viewport_size(VIEWPORT)
        tidy(here, lab)
        spare_pages.append(here)
        return
    here.context.close()
