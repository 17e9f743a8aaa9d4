"""A JupyterLab whose user opens no flow loads neither the engine nor the platform."""

import re

import httpx
from lab_driver import make_lab, open_lab
from patience import PATIENCE_S
from playwright.sync_api import expect

from vgd_kernel.services.revisions import RevisionStore

MODULE_LIST = """
import sys
from jupyter_server.base.handlers import APIHandler
from tornado import web

class Modules(APIHandler):
    @web.authenticated
    def get(self):
        self.finish({"names": list(sys.modules)})

def _load_jupyter_server_extension(app):
    app.web_app.add_handlers(".*", [("/modules", Modules)])
"""
"""A server extension that lists the modules of its process."""

HEAVY = re.compile(
    r"vgd_kernel\.(app|engine|equipment|nodes|services\.inspection)"
    r"|vgd_kernel\.features\.(?!audit)\w+\.(nodes|routes|server|service)"
    r"|aiohttp|dask|numpy|pandas"
)


def heavy_modules(lab):
    return sorted(filter(HEAVY.fullmatch, lab.fetch("modules")["names"]))


def test_a_page_and_ordinary_files_do_not_load_the_platform(page, tmp_path, end):
    (tmp_path / "module_list.py").write_text(MODULE_LIST)
    lab = make_lab(tmp_path, collaborative=True)
    lab.extensions["module_list"] = True
    lab.environment = {k: v for k, v in lab.environment.items() if not k.startswith("VGD_")}
    lab.environment |= {"PYTHONPATH": str(tmp_path), "VGD_STATE_DIR": str(tmp_path / "vgd")}
    revisions = RevisionStore(tmp_path / "vgd" / "revisions.sqlite")
    (lab.root / "old.flow.json").write_text("[]")
    revisions.commit(str(lab.root / "old.flow.json"), [], message="first", author="ada", now=0)
    lab.start()
    try:
        open_lab(page, lab)
        expect(page.locator(".jp-LauncherCard", has_text="Starters")).to_be_visible()
        page.wait_for_load_state("networkidle")
        contents = f"{lab.url}/api/contents"
        with httpx.Client(
            base_url=contents, params={"token": lab.token}, timeout=PATIENCE_S
        ) as api:
            data = {"type": "file", "format": "text", "content": "[1, 2]"}
            api.put("data.json", json=data).raise_for_status()
            api.patch("1_first_flow.ipynb", json={"path": "notes.ipynb"}).raise_for_status()
            api.patch("old.flow.json", json={"path": "new.flow.json"}).raise_for_status()
        assert heavy_modules(lab) == []
        assert revisions.paths() == (str(lab.root / "new.flow.json"),)

        assert lab.fetch("vgd/api/jobs")["jobs"] == []
        assert "vgd_kernel.features.jobs.server" in heavy_modules(lab)
    finally:
        revisions.close()
        end(lab)
