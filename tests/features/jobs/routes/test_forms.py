"""The form of a flow's job, over REST."""

import json

import pytest

from vgd_kernel.features.jobs.routes import forms

ENVIRONMENT = [
    {"name": "region", "type": "str", "value": "North"},
    {"name": "limit", "type": "num", "value": "80"},
    {"name": "login", "type": "cred"},
]
FLOW = [
    {"id": "t", "type": "tab", "env": ENVIRONMENT},
    {"id": "a", "z": "t", "type": "inject", "payload": "region", "payloadType": "env",
     "once": True, "wires": [["b"]]},
    {"id": "b", "z": "t", "type": "report", "title": "Sales"},
]  # fmt: skip


@pytest.mark.integration
async def test_a_form_runs_a_flow_with_its_entries(call, jp_fetch, jp_root_dir, monkeypatch):
    monkeypatch.setattr(forms, "SUBMISSIONS_PER_MINUTE", 1)
    (jp_root_dir / "sales.flow.json").write_text(json.dumps(FLOW))
    id = (await call("POST", "/jobs", body={"target": "sales.flow.json"}, expect=201))["id"]
    form = await call("GET", "/jobs/{id}/form", id=id, query={"format": "fields"})
    defaults = {field["name"]: field["default"] for field in form["fields"]}
    assert defaults == {"region": "North", "limit": "80"}

    body = {"entries": {"limit": "many"}}
    refusal = await call("POST", "/jobs/{id}/form", id=id, body=body, expect=400)
    assert refusal["problems"] == [{"field": "limit", "text": "Enter a number."}]
    body = {"entries": {"region": "Patagonia"}}
    run = (await call("POST", "/jobs/{id}/form", id=id, body=body, expect=202))["id"]
    await call("POST", "/jobs/{id}/form", id=id, body=body, expect=429)

    while (view := await call("GET", "/jobs/{id}/form/{run}", id=id, run=run))[
        "state"
    ] == "running":
        await call("GET", "/jobs/{id}/runs/{run}", id=id, run=run, query={"wait_s": "30"})
    assert (view["state"], view["has_report"]) == ("done", True)
    query = {"run": run, "file": view["downloads"][0]}
    assert b"Patagonia" in (await jp_fetch(f"vgd/api/jobs/{id}/report", params=query)).body
