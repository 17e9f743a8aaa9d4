"""The service's landing page, which lists a user's spaces and received shares."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any
from urllib.parse import quote

from tornado.template import Template

from vgd_kernel.features.hub.spaces import SHARED
from vgd_kernel.features.hub.spaces.entry import GROUP
from vgd_kernel.model.rights import PERMISSIONS, ROLES

_PAGE = Template("""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>VisualGridDev: your spaces</title>
<style>
  :root { color-scheme: light dark }
  body { font: 16px/1.5 system-ui, sans-serif; max-width: 46rem; margin: 3rem auto }
  body { padding: 0 1rem }
  section { border: 1px solid light-dark(#ddd, #444); border-radius: 8px }
  section { padding: 1rem 1.25rem; margin: 1rem 0 }
  h1, h2 { font-weight: 600; line-height: 1.2 } h2 { font-size: 1.1rem; margin: 0 }
  p { margin: .4rem 0 0 } a { color: light-dark(#1565c0, #90caf9) }
  code { font-size: .9em; white-space: nowrap }
  summary { cursor: pointer } ul { margin: .3rem 0 0 }
</style>
<h1>Your spaces</h1>
<p>Jobs and deployments keep running here while your own server is stopped.</p>
{% for space in spaces %}
<section>
  <h2>{{ space["title"] }}</h2>
  <p>{{ space["about"] }}
  {% if space["command"] %}In a terminal of your server: <code>{{ space["command"] }}</code>
  {% else %}<a href="{{ hub }}home">Open JupyterLab</a>: its side bar shows them.{% end %}</p>
  <details><summary>{{ space["role"] }}</summary>
  <ul>{% for text in space["allowed"] %}<li>{{ text }}</li>{% end %}</ul></details>
</section>
{% end %}
{% if shared %}
<h1>Shared with you</h1>
{% for share in shared %}
<section>
  <h2>{% if share["link"] %}<a href="{{ share["link"] }}">{{ share["title"] }}</a>
  {% else %}{{ share["title"] }}{% end %}</h2>
  <p>A {{ share["kind"] }} of {{ share["space"] }},
  shared by {{ share["by"] }} to {{ share["may"] }}.
  {% if share["kind"] != "report" %}It is under <i>Spaces</i> in JupyterLab's side bar.{% end %}</p>
</section>
{% end %}
{% end %}
{% if not spaces %}<p>You have no role yet. Ask the administrator of the hub for one.</p>{% end %}
""")


def page_of(facts: Mapping[str, Any], hub: str) -> bytes:
    """Render the page from the ``GET /spaces`` response; ``hub`` is the hub's URL prefix."""
    spaces = [_described(facts["user"], **space) for space in facts["spaces"]]
    shared = [{**share, "link": _link(facts["reports"], share)} for share in facts["shared"]]
    return _PAGE.generate(spaces=spaces, shared=shared, hub=hub)


def _link(reports: str, share: Mapping[str, Any]) -> str:
    has_report = share["kind"] in ("report", "job")
    return f"{reports}{quote(share['space'], safe='@')}/{share['name']}" if has_report else ""


def _described(username: str, name: str, permissions: Collection[str]) -> dict[str, Any]:
    if name == username:
        title, about = name, "Your jobs and deployments."
    elif name == SHARED:
        title, about = "Shared", "Flows for everyone."
    else:
        title, about = name.removeprefix(GROUP), "Shared by your group."
    roles = [role for role, granted in ROLES.items() if granted == set(permissions)]
    return {
        "title": title,
        "about": about,
        "command": "" if name == username else f"vgd files list --space {name}",
        "role": f"Your role: {roles[0]}" if roles else "Your permissions",
        "allowed": [PERMISSIONS[each].text for each in permissions],
    }
