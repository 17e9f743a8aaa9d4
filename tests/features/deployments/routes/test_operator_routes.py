"""What the Kubernetes operator asks of a server: certificates, moves, and its revisions."""

import httpx
import pytest

from vgd_kernel.features.deployments.trust import Trust
from vgd_kernel.features.kubernetes.operator.document import deployment_request
from vgd_kernel.features.kubernetes.operator.platform import Platform
from vgd_kernel.features.kubernetes.operator.reconciler import Deployer
from vgd_kernel.features.kubernetes.operator.spec import read_spec
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.certificates import make_request, new_key, to_pem

CERTIFICATES = "/worker-certificates"


async def test_certificates_of_workers_are_signed_listed_and_revoked(call, keeper, tmp_path):
    assert "vgd ca init" in (await call("GET", CERTIFICATES, expect=503))["message"]
    authority = Authority.create(tmp_path / "authority")
    trust = Trust(authority.issue("main", "server", tmp_path / "identity"), authority)
    (await keeper.get()).deployments.controller.trust = trust
    request = to_pem(make_request(new_key())).decode()

    async def sign(requests, expect):
        return await call("POST", CERTIFICATES, body={"requests": requests}, expect=expect)

    assert (await sign({"a": request, "b": request}, 201))["certificates"].keys() == {"a", "b"}
    assert "is the name of a server" in (await sign({"main": request}, 400))["message"]
    assert "Invalid request for 'c'" in (await sign({"c": "no request"}, 400))["message"]
    names = {"workers": ["a", "main", "unknown"]}
    assert await call("POST", f"{CERTIFICATES}/revoke", body=names) == {"revoked": ["a"]}
    assert (await call("GET", CERTIFICATES))["workers"] == ["b"]


@pytest.mark.exhaustive
async def test_only_a_copy_that_there_is_can_be_moved(call, echo):
    move = "/deployments/{name}/move"
    await call("POST", move, name="echo", body={"replica": 0}, expect=404)
    deployed = await call(
        "PUT", "/deployments/{name}", name="echo", body={"flow": echo}, expect=201
    )
    replica = deployed["partitions"][0]["replica"]
    assert (await call("POST", move, name="echo", body={"replica": replica}))["name"] == "echo"
    refusal = await call("POST", move, name="echo", body={"replica": 7}, expect=400)
    assert "no replica 7" in refusal["message"]


async def test_a_flow_is_deployed_once_restored_after_drift_and_left_rolled_back(
    call, echo, jp_http_port, jp_base_url, jp_auth_header
):
    url = f"http://127.0.0.1:{jp_http_port}{jp_base_url}vgd/api/"
    one = "/deployments/{name}"
    async with httpx.AsyncClient(base_url=url, headers=jp_auth_header, timeout=120) as http:
        platform = Platform(http)

        async def settle(name, *types, confirm=(), **config):
            """Do what an operator does that has just started."""
            nodes = [{"type": each, "config": config} for each in types]
            spec = read_spec({"spec": {"nodes": nodes, "confirm": list(confirm)}})
            request = deployment_request(name, spec, None, limit_bytes=10_000)
            accepted = await Deployer(name, platform).settle(
                request, await platform.deployment(name)
            )
            return accepted.reason, (await platform.deployment(name))["revision"]

        assert await settle("a", "debug") == ("Deployed", 1)
        assert await settle("a", "debug") == ("Deployed", 1)
        assert await settle("a", "debugg") == ("UnknownNodeType", 1)
        await call("PUT", one, name="a", body={"flow": echo})
        assert await settle("a", "debug") == ("Deployed", 3)
        await call("POST", f"{one}/rollback", name="a", body={"revision": 2})
        assert await settle("a", "debug") == ("RolledBack", 4)
        assert await settle("a", "debug", "debug") == ("Deployed", 5)
        assert await settle("a", "debug") == ("NeedsConsent", 5)
        assert await settle("a", "debug", confirm=["rejected"]) == ("Deployed", 6)
        await call("PUT", one, name="theirs", body={"flow": echo}, expect=201)
        assert await settle("theirs", "debug") == ("NameTaken", 1)
        for password, revision in (("first", 1), ("first", 1), ("second", 2), ("second", 2)):
            secrets = {"url": f"http://a:{password}@plant", "credentials": {"password": password}}
            assert await settle("b", "http request", **secrets) == ("Deployed", revision)
