"""``GET /``: a welcome page, unless a browser asks and the editor is enabled."""

import html

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, html_answer
from vgd_kernel.services.network.responses import Answer

_PAGE = (
    '<!DOCTYPE html>\n<html lang="en">\n<head><meta '
    'charset="utf-8"><title>VisualGridDev</title></head>\n<body style="font-family: system-ui, '
    'sans-serif; max-width: 42rem; margin: 3rem auto">\n<h1>VisualGridDev {version}</h1>\n<p>This '
    "process runs the flows in <code>{name}</code>. It supports Node-RED's admin HTTP API:\n<a "
    'href="{root}/flows">flows</a>, <a href="{root}/settings">settings</a>,\n<a '
    'href="{root}/diagnostics">diagnostics</a>, <a href="{root}/context/global">global '
    "context</a>.\n</p>\n<p>To edit them, open the file in JupyterLab (<code>*.flow.json</code>), "
    "save it, and reload it\nin this process:</p>\n<pre>curl -X POST -H "
    '"Node-RED-Deployment-Type: reload" {url}/flows</pre>\n</body>\n</html>\n'
)


async def show(api: AdminApi, request: AdminRequest) -> Answer:
    root = "/" + api.admin_root.strip("/") if api.admin_root.strip("/") else ""
    host = str(request.headers.get("host") or "127.0.0.1")
    shown = {
        "version": api.version,
        "name": api.files.flows.name,
        "root": root,
        "url": f"{api.scheme}://{host}{root}",
    }
    return html_answer(_PAGE.format(**{key: html.escape(text) for key, text in shown.items()}))
