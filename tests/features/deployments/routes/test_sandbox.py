"""Who switches a deployment's sandbox on, and who grants it access."""

from dataclasses import replace

import pytest

from vgd_kernel.engine.execution.sandbox_guard import SandboxSite
from vgd_kernel.services.confinement.access import Access, GrantError, Subject
from vgd_kernel.services.confinement.config import SandboxSettings
from vgd_kernel.services.confinement.grants import Grants, SandboxChoice

NAME = "/deployments/{name}"
FLOW = [
    {"id": "in", "type": "file in", "filename": "sales.csv", "filenameType": "str"},
    {"id": "out", "type": "file", "filename": "total.txt", "filenameType": "str"},
    {"id": "ask", "type": "http request", "url": "https://example.org/rates"},
    {"id": "shell", "type": "exec", "command": "true"},
]


@pytest.mark.exhaustive
async def test_the_reach_of_a_flow_names_what_its_sandbox_lacks(call, jp_root_dir):
    (jp_root_dir / "sales").mkdir()
    body = {"flow": FLOW, "folder": "sales"}
    free = await call("POST", NAME + "/reach", name="new", body=body)
    assert [free[key] for key in ("read", "write", "hosts", "processes", "refused")] == [
        ["sales.csv"], ["total.txt"], ["example.org:443"], ["exec"], [],
    ]  # fmt: skip
    reach = await call("POST", NAME + "/reach", name="new", body={**body, "sandbox": True})
    assert [(each["kind"], each["value"]) for each in reach["refused"]] == [
        ("write", "total.txt"), ("host", "example.org:443"), ("node", "exec"),
    ]  # fmt: skip
    assert (reach["sandbox"]["read"], reach["sandbox"]["output"]) == (
        ["sales", "sales/output"], "sales/output",
    )  # fmt: skip
    imported = await call("POST", "/sandbox/reach", body={**body, "sandbox": True})
    assert imported["sandbox_node"]["read"] == "{folder}"
    assert (await call("POST", "/sandbox/reach", body=body))["sandbox_node"] is None


async def test_the_switch_and_the_grants_outlast_revisions_but_not_the_deployment(call, echo):
    grants = {"hosts": ["example.org"]}
    await call("PUT", NAME, name="a", body={"flow": echo, "grants": grants}, expect=400)
    body = {"flow": echo, "sandbox": True, "grants": grants}
    await call("PUT", NAME, name="a", body=body, expect=201)
    sandbox = (await call("PUT", NAME, name="a", body={"flow": echo}))["sandbox"]
    assert (sandbox["enabled"], sandbox["required"], sandbox["hosts"]) == (
        True,
        False,
        ["example.org"],
    )
    await call("PATCH", NAME + "/sandbox", name="a", body={"grants": {"read": ["*"]}}, expect=400)
    await call("PATCH", NAME + "/sandbox", name="a", body={"grants": {}})
    await call("POST", NAME + "/rollback", name="a", body={"revision": 1})
    assert (await call("GET", NAME + "/sandbox", name="a"))["hosts"] == []
    await call("DELETE", NAME, name="a", expect=204)
    assert not (await call("PUT", NAME, name="a", body={"flow": echo}, expect=201))["sandbox"][
        "enabled"
    ]


def test_a_hub_of_an_earlier_release_grants_nothing_more_and_less_to_guests(tmp_path):
    settings = SandboxSettings(confine="deployments", sandbox_nodes="file*, http request")
    access = Access(settings, tmp_path, SandboxSite(), is_space=True)
    own = Subject("deployments", "line", "sales", FLOW, SandboxChoice())
    described = access.describe(own)
    assert (described["read"], described["nodes"]) == ([], ["file in", "file", "http request"])
    assert "have the account's full access" in described["notes"][0]
    assert access.describe(replace(own, by_guest=True))["nodes"] == ["http request"]
    with pytest.raises(GrantError, match="Only the administrator"):
        access.changed("deployments", SandboxChoice(), grants=Grants(read=("a.csv",)))
    with pytest.raises(GrantError, match="requires the sandbox"):
        access.changed("deployments", SandboxChoice(), enabled=False)
