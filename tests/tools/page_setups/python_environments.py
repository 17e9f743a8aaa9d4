"""A package index with a stand-in for pyserial, the flow's files, and a server."""

from page_checks import check_afterward
from wheels import serve_index, wheel


def prepare(scene):
    index = scene.folder.parent / "index"
    wheel(index, "pyserial", "3.5", {"serial/__init__.py": "VERSION = '3.5'\n"})
    scene.variables["VGD_PACKAGE_INDEX"] = scene.until_the_end.enter_context(serve_index(index))
    scene.variables["VGD_STATE_DIR"] = str(scene.folder.parent / "state")
    (scene.folder / "rates.csv").write_text("tariff,rate\nday,0.3\n")
    (scene.folder / "templates").mkdir()
    (scene.folder / "templates/bill.txt").write_text("Your bill\n")
    scene.start_server()
    check_afterward(scene, check)


def check(page):
    assert page.flow.install_packages() == {"pyserial": "3.5"}
    page.flow.run(wait=True)  # the last example has changed the step's environment
    assert page.version.output() == "3.5"
    run = page.job.status()["last_run"]
    assert run["state"] == "succeeded", run["error"]
