"""``make screenshots``: regenerate the guide's images in ``notebooks/images`` from one JupyterLab.

Each row of `PICTURES` runs a notebook up to a cell, arranges the interface and saves an image.
`CANVAS_PICTURES` are those of the reference page on the canvas. `capture_report_flow` and
`record_animation` make the README's images. Arguments select images by the start of their
notebook's path or their name: ``make screenshots ARGS="1_start 2_data/3 canvas_ cell"``.
"""

from __future__ import annotations

import io
import json
import re
import shutil
import sys
import tempfile
import traceback
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Literal

sys.path.insert(0, str(Path(__file__).parents[1] / "e2e"))

import numpy as np
from lab_driver import (
    ARTIFACTS,
    CHROMIUM_FLAGS,
    NOTEBOOKS,
    Lab,
    browser_path,
    listed,
    make_lab,
    open_lab,
    stand_still,
    tidy,
    use_tool,
    wait_for_kernel,
    write_notebook,
)
from manual_examples import BLOCK
from page_scripts import KEEP_WAITING
from PIL import Image, ImageDraw
from playwright.sync_api import Locator, Page, expect, sync_playwright
from ports import free_port

from vgd_kernel.services.client import Client
from vgd_kernel.services.guide import guide_files

VIEWPORT = {"width": 1280, "height": 860}
TIMEOUT_MS = 60_000

RUN_CELL = """async index => {
  const { commands, shell } = window.jupyterapp;
  shell.currentWidget.content.activeCellIndex = index;
  await commands.execute('notebook:run-cell');
  const { outputs } = shell.currentWidget.context.model.toJSON().cells[index];
  return outputs.filter(each => each.output_type === 'error').map(each => each.evalue);
}"""
"""Runs a cell and returns its errors, which the page may not show yet."""

Scene = Callable[[Page], Locator]
"""Arranges the interface and returns the element to capture."""


def command(page: Page, name: str) -> None:
    """Run a JupyterLab command."""
    page.evaluate("async name => { await window.jupyterapp.commands.execute(name); }", name)


def canvas(page: Page) -> Locator:
    """Show the notebook's first canvas that has nodes, without the palette."""
    nodes = page.locator(".react-flow__node")
    editor = page.get_by_test_id("flow-editor").filter(has=nodes).first
    editor.evaluate("editor => editor.scrollIntoView({ block: 'center' })")
    expect(editor.get_by_test_id("tool-run")).to_be_visible()
    if editor.get_by_test_id("palette").count():
        editor.get_by_test_id("tool-palette").click()
    return fit(editor)


def fit(editor: Locator) -> Locator:
    """Fit the flow to the space that panels and charts have left."""
    stand_still(editor.page)
    editor.get_by_test_id("tool-fit").dispatch_event("click")
    stand_still(editor.page)
    return editor


def node(editor: Locator, label: str) -> Locator:
    """Return the node with a label."""
    texts = editor.locator(".react-flow__node").get_by_text(label, exact=True)
    return texts.and_(editor.locator(":not(.vgd-node-summary, .vgd-node-summary *)")).first


def first_cell(page: Page) -> Locator:
    """Show the first code cell above its canvas, which has a chart."""
    editor = page.get_by_test_id("flow-editor").first
    editor.scroll_into_view_if_needed()
    expect(editor.get_by_test_id("chart")).to_be_visible()
    fit(editor)
    return page.locator(".jp-Notebook .jp-CodeCell").first


def data_panel(label: str, tab: str = "out", *, palette: bool = False) -> Scene:
    """Show the canvas with a node's data."""

    def scene(page: Page) -> Locator:
        editor = canvas(page)
        if palette:
            editor.get_by_test_id("tool-palette").click()
        node(fit(editor), label).click()
        editor.get_by_test_id(f"data-{tab}").click()
        return fit(editor)

    return scene


def source_rows(label: str, text: str) -> Scene:
    """Show the canvas with the source rows behind a step's row that has a text."""

    def scene(page: Page) -> Locator:
        editor = data_panel(label)(page)
        row = editor.get_by_test_id("data-grid").get_by_role("row").filter(has_text=text)
        row.get_by_role("button", name="Show source rows").click()
        expect(editor.get_by_test_id("trace-list")).to_be_visible()
        return editor

    return scene


def watched_pandas(page: Page) -> Locator:
    """Show pandas code beside its steps, with the rows of the merge's first finding."""
    page.set_viewport_size({"width": 1440, "height": 960})  # room for the code and the steps
    command(page, "vgd:watch-pandas")
    page.get_by_test_id("finding").filter(has_text="merge").first.click()
    expect(page.get_by_test_id("data-grid")).to_be_visible()
    fit(page.get_by_test_id("flow-editor"))
    return page.locator("#jp-main-vsplit-panel")


def form(label: str, *, whole_flow: bool = True) -> Scene:
    """Show the canvas with a node's settings."""

    def scene(page: Page) -> Locator:
        editor = canvas(page)
        node(editor, label).dblclick()
        expect(editor.get_by_test_id("form-done")).to_be_visible()
        expect(editor.get_by_text("Loading")).to_have_count(0)
        return fit(editor) if whole_flow else editor

    return scene


def side_bar(name: str) -> Scene:
    """Show the window with a side bar whose first item is expanded."""

    def scene(page: Page) -> Locator:
        command(page, f"vgd:show-{name}")
        page.get_by_test_id(name).locator(".vgd-side-item [data-testid$='-open']").first.click()
        if page.get_by_test_id("flow-editor").count():
            canvas(page)
        return page.locator("#main")

    return scene


def view(name: str, content: str) -> Scene:
    """Show a tab such as Operations, once it has the content that a selector names."""

    def scene(page: Page) -> Locator:
        command(page, f"vgd:show-{name}")
        expect(page.get_by_test_id(name).locator(content).first).to_be_visible()
        return page.locator("#jp-main-dock-panel")

    return scene


def job_map(page: Page) -> Locator:
    """Show the whole map of jobs and datasets."""
    page.set_viewport_size({"width": VIEWPORT["width"], "height": 480})
    tab = view("job-map", "[data-testid='map-job-load payments']")(page)
    stand_still(page)
    return tab


def flow_details(name: str) -> Scene:
    """Show a deployment's timeline in Operations."""

    def scene(page: Page) -> Locator:
        tab = view("operations", f"[data-testid='flow-{name}']")(page)
        tab.get_by_test_id(f"flow-{name}").get_by_text(name, exact=True).click()
        expect(tab.get_by_test_id("revision").nth(1)).to_be_visible()
        return tab

    return scene


def last_output(page: Page) -> Locator:
    """Show the output of the cell that ran last."""
    return page.locator(".jp-Notebook .jp-mod-active .jp-OutputArea-output").last


def failed_node(page: Page) -> Locator:
    """Show the run history of a failed job."""
    command(page, "vgd:show-jobs")
    page.get_by_test_id("show-failed-node").first.click()
    expect(page.get_by_test_id("bad-rows")).to_be_visible()
    return page.locator("#main")


def report(page: Page) -> Locator:
    """Show a job with the report of its latest run."""
    window = side_bar("jobs")(page)
    page.get_by_test_id("jobs").get_by_text("Report", exact=True).first.click()
    expect(page.frame_locator("#jp-main-dock-panel iframe").locator("body")).to_be_visible()
    return window


def chat(page: Page) -> Locator:
    """Show the chat of the cell that ran last, with an answer and its sources."""
    output = last_output(page)
    question = "What happens if a password is very long?"
    output.get_by_test_id("chat-message").fill(question)
    output.get_by_test_id("chat-send").click()
    expect(output.get_by_test_id("chat-source").first).to_be_visible()
    output.get_by_text(question).last.scroll_into_view_if_needed()
    return output


def live_page(page: Page) -> Locator:
    """Show the page whose URL a deployment has printed."""
    url = page.locator(".jp-OutputArea a[href*='/oven']").first.get_attribute("href")
    tab = page.context.browser.new_page(viewport=VIEWPORT)
    tab.goto(url)
    expect(tab.locator(".chart .js-line")).to_be_attached()
    return tab.locator("main")


def plant(page: Page) -> Locator:
    """Show the plant's saved flow, which also names the workers of each node."""
    page.set_viewport_size({"width": 1500, "height": 720})
    page.evaluate(
        "path => window.jupyterapp.commands.execute('docmanager:open', { path }).then(() => {})",
        "4_ai/plant.flow.json",
    )
    editor = page.get_by_test_id("flow-editor").filter(has=page.get_by_test_id("place-score"))
    editor.get_by_test_id("tool-palette").click()
    expect(editor.get_by_test_id("status-technician")).to_contain_text("waiting")
    # The median counts from the start, when readings waited for the model to load.
    steady = re.compile(r"p50\s[\d.]+\s[mµ]s")
    expect(editor.get_by_test_id("figures-score")).to_contain_text(steady, timeout=2 * TIMEOUT_MS)
    page.wait_for_timeout(20_000)  # until those readings are a minority
    return fit(editor)


def launcher(page: Page) -> Locator:
    """Show the launcher."""
    if not page.locator(".jp-Launcher").count():
        command(page, "launcher:create")
    expect(page.locator(".jp-Launcher").get_by_text("Starters")).to_be_visible()
    return page.locator("#jp-main-dock-panel")


@dataclass(frozen=True)
class Picture:
    """One image of the guide.

    Attributes:
        name: Path of the notebook that shows it, without the suffix.
        until: Text in the last code cell to run; no notebook is opened if it is empty.
        scene: What to capture after that cell.
        notebook: The notebook to run, if it is another one.
    """

    name: str
    until: str = ""
    scene: Scene = canvas
    notebook: str = ""

    @property
    def image(self) -> str:
        """The name of the image, which is that of its notebook without the number."""
        return Path(self.name).name.partition("_")[2]


PICTURES = (
    Picture("1_start/1_first_flow", "flow.run(wait=True)", first_cell),
    Picture("1_start/2_canvas", "flow.run(wait=True)", data_panel("revenue", palette=True)),
    Picture("1_start/3_debug", "flow.run(wait=True)", source_rows("totals", "Cy")),
    Picture("1_start/4_extend", "flow.run(wait=True)", data_panel("due date")),
    Picture("1_start/5_problems", "flow.run(wait=True)", data_panel("totals", "in")),
    Picture("1_start/6_pandas", ".groupby(", watched_pandas),
    Picture("2_data/1_reports", ".report(", form("dinners", whole_flow=False)),
    Picture("2_data/2_jobs", "daily.run()", failed_node),
    Picture("2_data/3_sql", "repairs.call(", form("totals", whole_flow=False)),
    Picture("2_data/4_api_load", "job.run()", side_bar("jobs")),
    Picture("2_data/5_pipelines", "monday.run()", side_bar("jobs")),
    Picture("2_data/6_stale", "late.draw()", job_map),
    Picture("2_data/7_for_each", "sweep.run("),
    Picture("3_automation/1_routing", "import msg", form("add GDP")),
    Picture("3_automation/2_deploy", "deployment.frame(", side_bar("cluster")),
    Picture("3_automation/3_rollouts", ".follow()", flow_details("shop")),
    Picture("3_automation/4_modbus", "changes = ", live_page),
    Picture("3_automation/5_sensors", "monitor.run()", data_panel("unusual", "in")),
    Picture(
        "3_automation/6_mesh",
        "flow.deploy(",
        view("mesh", "[data-testid='mesh-stage'] :text('invoices')"),
    ),
    Picture("3_automation/7_sandbox", "sandboxed.run()", data_panel("add up", "errors")),
    Picture("3_automation/8_testing", "flow.run()", data_panel("count", "both")),
    Picture("3_automation/9_nodes", "@vgd.node", form("classify")),
    Picture("4_ai/1_labeling", "tickets.classify(", form("label", whole_flow=False)),
    Picture("4_ai/2_rag", "ask.chat()", chat),
    Picture("4_ai/3_agent", "deployment.questions("),
    Picture("4_ai/4_publish", "offer.token("),
    Picture("4_ai/5_models", "flow.run()", data_panel("predict churn", "both")),
    Picture("4_ai/6_plant", "deployment.questions(", plant),
    Picture("5_administration/1_hub", scene=launcher),
    Picture("5_administration/2_sharing", "job.run()", report, "2_data/1_reports"),
    Picture(
        "5_administration/3_go_live",
        ".promote(",
        view("operations", "[data-testid='flow-shop.production']"),
        "3_automation/3_rollouts",
    ),
    Picture("5_administration/4_k8s", "px.line(", last_output),
    Picture("6_coming_from/1_node_red", "flow.run()", data_panel("best week")),
    Picture("6_coming_from/2_n8n", "flow.run()"),
    Picture("6_coming_from/3_airflow", "flow.schedule(", side_bar("jobs")),
    Picture("6_coming_from/4_knime", "flow.run()", data_panel("by region")),
)


def run_notebook(page: Page, lab: Lab, name: str, until: str) -> None:
    """Open a fresh copy of a notebook and run it through the first code cell that has a text."""
    source = (NOTEBOOKS / f"{name}.ipynb").read_text("utf-8")
    source = re.sub(r'"port = [1-9]\d*', f'"port = {free_port()}', source)
    (lab.root / f"{name}.ipynb").write_text(source, "utf-8")
    cells = enumerate(json.loads(source)["cells"])
    code = {at: "".join(cell["source"]) for at, cell in cells if cell["cell_type"] == "code"}
    last = min(at for at, text in code.items() if until in text)
    open_lab(page, lab, f"{name}.ipynb")
    wait_for_kernel(page)
    page.evaluate("window.jupyterapp.shell.collapseLeft()")
    for at in (at for at in code if at <= last):
        if errors := page.evaluate(RUN_CELL, at):
            raise RuntimeError(f"Cell {at} of {name} failed:\n{errors[0]}")


def with_palette(image: Image.Image, exact: int = 96, others: int = 160) -> Image.Image:
    """Reduce an image's colors. The most frequent stay exact, so that no area is tinted."""
    packed = np.frombuffer(image.convert("RGBA").tobytes(), "uint32")  # sorts faster than rows
    numbers, counts = np.unique(packed, return_counts=True)
    colors, pixels = numbers.view("uint8").reshape(-1, 4)[:, :3], np.searchsorted(numbers, packed)
    rare = np.reshape(image.quantize(others, Image.Quantize.MAXCOVERAGE).getpalette(), (-1, 3))
    palette = np.vstack([colors[np.argsort(-counts)[:exact]], rare[:others]])
    nearest = ((colors[:, None] - palette) ** 2).sum(axis=2).argmin(axis=1)
    small = Image.frombytes("P", image.size, nearest[pixels].astype("uint8").tobytes())
    small.putpalette(palette.ravel().tolist())
    return small


def capture(page: Page, lab: Lab, picture: Picture) -> None:
    """Save one image."""
    if picture.until:
        run_notebook(page, lab, picture.notebook or picture.name, picture.until)
    else:
        open_lab(page, lab)
        page.evaluate("window.jupyterapp.shell.collapseLeft()")
    save(picture.scene(page), picture.image)


def wait_for_data(page: Page) -> None:
    """Wait until tables, previews and the profiles of columns have arrived."""
    page.mouse.move(0, 0)
    expect(page.get_by_text("Loading data").filter(visible=True)).to_have_count(0)
    headers = page.get_by_role("columnheader").filter(has=page.get_by_test_id("data-resize"))
    with suppress(AssertionError):  # a column of lists has no profile
        expect(headers.filter(has_not_text="distinct", visible=True)).to_have_count(0, timeout=8000)
    page.wait_for_timeout(3000)  # for charts and counters; you check the result


def save(element: Locator, name: str) -> None:
    """Save the image of an element."""
    page = element.page
    wait_for_data(page)
    image = with_palette(Image.open(io.BytesIO(element.screenshot())).convert("RGB"))
    image.save(NOTEBOOKS / "images" / f"{name}.png", optimize=True)


def docked(page: Page) -> Locator:
    """Show the code beside its docked canvas, in which a node is selected."""
    canvas(page).get_by_test_id("tool-dock").click()
    editor = page.get_by_test_id("dock").get_by_test_id("flow-editor")
    node(fit(editor), "large").click()
    expect(page.get_by_test_id("table-panel").get_by_test_id("data-grid")).to_be_visible()
    fit(editor)
    return page.locator("#jp-main-vsplit-panel")


def search(page: Page) -> Locator:
    """Show the search for a step to insert into a wire."""
    editor = canvas(page)
    editor.locator(".react-flow__edge").first.dblclick(force=True)  # a level wire has no height
    editor.get_by_test_id("chooser-search").fill("join")
    return editor.get_by_test_id("chooser")


def filter_form(page: Page) -> Locator:
    """Show only the form of the filter."""
    return form("large", whole_flow=False)(page).get_by_test_id("node-form")


def stage(page: Page) -> Locator:
    """Show only the nodes and wires."""
    return canvas(page).get_by_test_id("stage")


def column_menu(page: Page) -> Locator:
    """Show the canvas and its Data panel, with the menu of a column."""
    editor = data_panel("large")(page)
    wait_for_data(page)
    editor.get_by_role("button", name="Steps for price").click()
    return editor


def stale_steps(page: Page) -> Locator:
    """Show the nodes after an edit that they have not run with."""
    use_tool(canvas(page), "auto-update")
    editor = form("large", whole_flow=False)(page)
    editor.get_by_test_id("field-rules.0.value").fill("70")
    editor.get_by_test_id("form-done").click()
    expect(editor.get_by_test_id("stale-large")).to_be_visible()
    return fit(editor).get_by_test_id("stage")


CANVAS_PICTURES: dict[str, Scene] = {
    "canvas_docked": docked,
    "canvas_search": search,
    "canvas_form": filter_form,
    "canvas_join": stage,
    "canvas_data": column_menu,
    "canvas_stale": stale_steps,
}
"""The images of ``reference/canvas.md``, which show that page's first flow."""


def capture_canvas_picture(page: Page, lab: Lab, name: str) -> None:
    """Save one image of the reference page on the canvas."""
    table, cell, *_ = BLOCK.finditer((NOTEBOOKS / "reference/canvas.md").read_text("utf-8"))
    (lab.root / table["file"]).write_text(table["code"], "utf-8")
    run_only_cell(page, lab, f"{name}.ipynb", cell["code"].rstrip())
    save(CANVAS_PICTURES[name](page), name)
    page.evaluate("localStorage.clear()")  # `stale_steps` turns off automatic updates


def run_only_cell(page: Page, lab: Lab, file: str, code: str) -> None:
    """Open a new notebook with one cell, and run it."""
    open_lab(page, lab, write_notebook(lab, file, code))
    wait_for_kernel(page)
    page.evaluate("window.jupyterapp.shell.collapseLeft()")
    if errors := page.evaluate(RUN_CELL, 0):
        raise RuntimeError(errors[0])


def readme_pipeline() -> str:
    """Return the README's first example, with a last line that shows its canvas."""
    readme = (NOTEBOOKS.parent / "README.md").read_text("utf-8")
    example = re.findall(r"```python\n(.*?)```", readme, re.S)[0]
    return f"{example}flow"


def capture_report_flow(page: Page, lab: Lab) -> None:
    """Save the README's pipeline after its run, with the table of one step."""
    page.set_viewport_size(VIEWPORT | {"height": 960})  # so that the whole canvas is visible
    run_only_cell(page, lab, "report.ipynb", readme_pipeline())
    expect(page.get_by_test_id("run-state")).to_contain_text("Finished")
    save(data_panel("group by region")(page), "report_flow")


ANIMATION = "cell_and_canvas"

POINTER = ((0, 0), (0, 17), (4, 13), (7, 20), (10, 19), (7, 12), (12, 12))


class Recording:
    """Collects frames of a page. It draws the pointer, which screenshots lack."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.frames: list[Image.Image] = []
        self.durations_ms: list[int] = []
        self.pointer = (400.0, 400.0)

    def look(self) -> Image.Image:
        """Return the present state, without the pointer."""
        stand_still(self.page)
        return Image.open(io.BytesIO(self.page.screenshot())).convert("RGB")

    def add(self, image: Image.Image, duration_ms: int) -> None:
        """Add an image with the pointer as a frame."""
        frame, (x, y) = image.copy(), self.pointer
        ImageDraw.Draw(frame).polygon([(x + a, y + b) for a, b in POINTER], "black", "white")
        self.frames.append(frame)
        self.durations_ms.append(duration_ms)

    def click(self, element: Locator, button: Literal["left", "right"] = "left") -> None:
        """Move the pointer to an element, and click it."""
        expect(element).to_be_visible()
        image = self.look()
        box, start = element.bounding_box(), np.array(self.pointer)
        end = np.array([box["x"] + box["width"] / 2, box["y"] + box["height"] / 2])
        for share in (0.3, 0.6, 0.85, 1):
            self.pointer = tuple(start + share * (end - start))
            self.add(image, 500 if share == 1 else 60)
        self.page.mouse.click(*self.pointer, button=button)

    def save(self, file: Path) -> None:
        """Write a GIF whose frames share one palette, so that only their differences are stored."""
        width, height = self.frames[0].size
        sheet = Image.new("RGB", (width, height * len(self.frames)))
        for index, frame in enumerate(self.frames):
            sheet.paste(frame, (0, index * height))
        sheet = with_palette(sheet, exact=32, others=48)  # for a small file
        tops = range(0, sheet.height, height)
        first, *rest = [sheet.crop((0, top, width, top + height)) for top in tops]
        first.save(file, save_all=True, append_images=rest, duration=self.durations_ms, loop=0)


def record_animation(page: Page, lab: Lab) -> None:
    """Record how a file opens in a flow, and how steps from its table become code."""
    page.set_viewport_size({"width": 1280, "height": 720})
    open_lab(page, lab)
    table, recording = page.get_by_test_id("table-panel"), Recording(page)

    def choose(*labels: str) -> None:
        for label in labels:
            recording.click(page.get_by_role("menuitem", name=label, exact=True))

    def show(size: str) -> None:
        expect(table.get_by_test_id("data-size")).to_contain_text(size)
        wait_for_data(page)
        recording.add(recording.look(), 2200)

    recording.click(listed(page, "sales.csv"), "right")
    choose("Open in a Flow")
    show("120 rows")
    recording.click(page.get_by_role("tab", name="File Browser"))
    recording.click(table.get_by_role("gridcell", name="bolts").first, "right")
    choose("Exclude “bolts”")
    expect(table.get_by_role("gridcell", name="bolts")).to_have_count(0)
    show("5 columns")
    recording.click(table.get_by_role("button", name="Steps for date"))
    choose("Add date part", "Month")
    show("6 columns")
    recording.save(NOTEBOOKS / "images" / f"{ANIMATION}.gif")


def reset(page: Page, lab: Lab) -> None:
    """Remove the kernels, jobs and deployments of a notebook that did not run to its end."""
    tidy(page, lab)
    with Client(lab.url, lab.token) as client:
        for job in reversed(client.jobs()):  # a follower goes before the jobs that it follows
            client.remove_job(job["id"])
        for deployment in client.deployments():
            client.remove(deployment["name"])


def main(prefixes: list[str]) -> int:
    """Capture the selected images, and return 1 if any failed."""
    tasks = {ANIMATION: record_animation}  # first, because it shows the files that others add to
    tasks |= {each.name: partial(capture, picture=each) for each in PICTURES}
    tasks |= {name: partial(capture_canvas_picture, name=name) for name in CANVAS_PICTURES}
    tasks["report_flow"] = capture_report_flow
    chosen = [name for prefix in prefixes or [""] for name in tasks if name.startswith(prefix)]
    if not chosen:
        print(f"No image's name starts with {' or '.join(prefixes)}.", file=sys.stderr)
        return 1
    failed = []
    expect.set_options(timeout=TIMEOUT_MS)
    with tempfile.TemporaryDirectory(prefix="vgd-") as folder, sync_playwright() as playwright:
        lab = make_lab(Path(folder), collaborative=False)
        lab.environment |= {"VGD_WORKERS": "2", "VGD_HTTP_PORT": str(free_port())}
        for name, file in guide_files().items():
            (lab.root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, lab.root / name)
        flags = [*CHROMIUM_FLAGS, "--disable-lcd-text"]
        browser = playwright.chromium.launch(executable_path=browser_path(), args=flags)
        page = browser.new_page(viewport=VIEWPORT, reduced_motion="reduce")
        page.set_default_timeout(TIMEOUT_MS)
        page.add_init_script(KEEP_WAITING)
        lab.start()
        try:
            for name in chosen:
                print(name, flush=True)
                page.set_viewport_size(VIEWPORT)  # a scene may have changed it
                try:
                    tasks[name](page, lab)
                except Exception:  # noqa: BLE001 - the other images are still wanted
                    traceback.print_exc()
                    page.screenshot(path=ARTIFACTS / f"failed-{Path(name).name}.png")
                    failed.append(name)
                reset(page, lab)
        finally:
            lab.stop()
    if failed:
        print(f"Failed: {', '.join(failed)}. See tests/artifacts/failed-*.png.", file=sys.stderr)
    return int(bool(failed))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
