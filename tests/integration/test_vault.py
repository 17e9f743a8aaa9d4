"""A real Vault of two nodes, asked only through the standby, which redirects to the active one."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import httpx
import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from patience import PATIENCE_S
from ports import free_port
from processes import listens
from waiting import wait_until

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.secrets.config import SecretSettings
from vgd_kernel.services.secrets.vault_api import VaultApi

ACCOUNT = {"username": "system:serviceaccount:plant:vgd", "uid": "17"}
SECRET = "teams/plant/data/main db"

pytestmark = pytest.mark.needs("etcd", "vault")


class TokenReviews(BaseHTTPRequestHandler):
    """The one request that Vault sends to Kubernetes; only the newest token is valid."""

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_valid = review["spec"]["token"] == self.server.token
        status = {"authenticated": is_valid, "user": ACCOUNT}
        self.send_response(201)
        self.end_headers()
        self.wfile.write(json.dumps({"status": status}).encode())

    def log_message(self, *arguments):
        pass


@pytest.fixture
def kubernetes():
    with HTTPServer(("127.0.0.1", 0), TokenReviews) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture
def nodes(processes, tmp_path):
    """Return a root client of the active node, and the address of the standby."""
    etcd, peers, *urls = (f"http://127.0.0.1:{free_port()}" for _ in range(4))
    processes.start(
        "etcd", "--data-dir", "etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
        "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
        "--initial-cluster", f"default={peers}",
    )  # fmt: skip
    wait_until(lambda: listens(httpx.URL(etcd).port))
    for number, url in enumerate(urls):
        config = {
            "storage": {"etcd": {"address": etcd, "ha_enabled": "true"}},
            "listener": {"tcp": {"address": url.removeprefix("http://"), "tls_disable": True}},
            "api_addr": url, "disable_clustering": True, "disable_mlock": True,
        }  # fmt: skip
        (tmp_path / f"{number}.json").write_text(json.dumps(config))
        processes.start("vault", "server", f"-config={number}.json")
    wait_until(lambda: all(listens(httpx.URL(url).port) for url in urls))
    with httpx.Client(base_url=f"{urls[0]}/v1/", timeout=PATIENCE_S, trust_env=False) as root:
        keys = root.put("sys/init", json={"secret_shares": 1, "secret_threshold": 1}).json()
        root.headers["X-Vault-Token"] = keys["root_token"]
        for url, status in zip(urls, (200, 429), strict=True):
            root.put(f"{url}/v1/sys/unseal", json={"key": keys["keys"][0]}).raise_for_status()
            health = f"{url}/v1/sys/health"
            wait_until(lambda: root.get(health).status_code == status)  # noqa: B023 - called now
        wait_until(lambda: root.get(f"{urls[1]}/v1/sys/mounts").status_code == 307)
        yield root, urls[1]


def test_each_login_works_at_its_mount_path_through_a_standby(nodes, kubernetes, tmp_path):
    root, standby = nodes

    def write(path, **body):
        answer = root.post(path, json=body)
        assert answer.is_success, answer.text
        return answer.content and answer.json()

    def vault(**settings):
        return VaultApi(SecretSettings(vault_address=standby, **settings))

    def file(name, text):
        (tmp_path / name).write_text(text)
        return tmp_path / name

    def renew_service_account_token():
        claims = {
            "kubernetes.io": {"namespace": "plant", "serviceaccount": {"name": "vgd", "uid": "17"}}
        }
        kubernetes.token = jwt.encode(
            claims, jwt.Key.load(ec.generate_private_key(ec.SECP256R1()), "ES256")
        )
        return file("jwt", kubernetes.token)

    write("sys/mounts/teams/plant", type="kv", options={"version": "2"})
    write("sys/mounts/old", type="kv")
    write("old/mail", password="of version 1")
    wait_until(lambda: root.post(SECRET, json={"data": {"password": "tulip"}}).is_success)
    write("sys/policies/acl/plant", policy='path "teams/*" { capabilities = ["read"] }')

    with_token = vault(vault_token_file=file("token", root.headers["X-Vault-Token"]))
    assert with_token.read("old/mail") == {"password": "of version 1"}

    write("sys/auth/machines", type="approle")
    write("auth/machines/role/plant", token_policies=["plant"])
    approle = {
        "vault_role_id": root.get("auth/machines/role/plant/role-id").json()["data"]["role_id"],
        "vault_secret_id_file": file(
            "id", write("auth/machines/role/plant/secret-id")["data"]["secret_id"]
        ),
    }
    assert vault(**approle, vault_auth_mount="machines").read(SECRET) == {"password": "tulip"}
    with pytest.raises(PlatformError, match=r"auth/approle/login failed.*VGD_VAULT_AUTH_MOUNT"):
        vault(**approle).read(SECRET)

    write("sys/auth/k8s/north", type="kubernetes")
    host = f"http://127.0.0.1:{kubernetes.server_port}"
    write("auth/k8s/north/config", kubernetes_host=host, disable_local_ca_jwt=True)
    write(
        "auth/k8s/north/role/plant", token_policies=["plant"], token_num_uses=1,
        bound_service_account_names=["vgd"], bound_service_account_namespaces=["plant"],
    )  # fmt: skip
    in_pod = vault(
        vault_kubernetes_role="plant",
        vault_auth_mount="auth/k8s/north/",
        vault_kubernetes_token_file=renew_service_account_token(),
    )
    for _ in range(2):  # the second time, both tokens have expired
        assert in_pod.read(SECRET) == {"password": "tulip"}
        renew_service_account_token()
    with pytest.raises(PlatformError, match=r"403 .*permission denied"):
        in_pod.read("old/mail")
    kubernetes.token = "revoked"
    with pytest.raises(PlatformError, match="login at auth/k8s/north/login failed"):
        in_pod.read(SECRET)
