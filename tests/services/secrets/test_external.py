"""Secrets in variables, files and Vault; the last against a server with the answers of Vault 2."""

import asyncio
import json
import ssl
import subprocess
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from vgd_kernel.app import start_run
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.secrets import ExternalSecrets, SecretStore
from vgd_kernel.services.secrets.config import SecretSettings

DB = {"user": "pump", "password": "tulip-time", "port": 5432}
ANSWERS = {
    "/v1/secret/data/plant/db": {"data": {"data": DB, "metadata": {"version": 1}}},
    "/v1/kv/mail": {"data": {"password": "of-version-1"}},
    "/v1/team/auth/token/lookup-self": {"data": {"accessor": "a", "id": "s.good"}},
}


class Vault(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.append((self.path, self.headers["X-Vault-Namespace"]))
        if self.server.location:
            self.send_response(307)
            self.send_header("Location", self.server.location.format(path=self.path))
            self.end_headers()
        elif self.server.status != 200:
            self.answer(self.server.status, {"errors": ["Vault is sealed"]})
        elif self.headers["X-Vault-Token"] != self.server.token:
            self.answer(403, {"errors": ["permission denied"]})
        else:
            self.answer(
                200 if self.path in ANSWERS else 404, ANSWERS.get(self.path, {"errors": []})
            )

    def do_POST(self):
        login = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if (self.path, login) == (
            "/v1/auth/approle/login",
            {"role_id": "r", "secret_id": "s.good"},
        ):
            self.answer(200, {"auth": {"client_token": self.server.token}})
        else:
            self.answer(400, {"errors": ["invalid role or secret ID"]})

    def answer(self, status, content):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(content).encode())

    def log_message(self, *arguments):
        pass


@contextmanager
def serving(folder, tls=None):
    with HTTPServer(("127.0.0.1", 0), Vault) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.asked, server.status, server.token, server.location = [], 200, "s.good", ""
        server.file = folder / "token"
        server.file.write_text("s.good\n")
        server.url = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        server.settings = {"vault_address": server.url}
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


@pytest.fixture
def vault(tmp_path):
    with serving(tmp_path) as server:
        yield server


def external(**settings):
    return ExternalSecrets(SecretSettings(**settings), lambda: {"DB_PASSWORD": "x1", "OTHER": "x2"})


def values(secrets, *references):
    entry = {"id": "n", "type": "mqtt-broker", "credentials": dict(enumerate(references))}
    return [*secrets.resolve([entry])[0]["credentials"].values()]


def test_only_a_whole_value_is_a_reference():
    plain = ["${DB_PASSWORD}", "a ${env:DB_PASSWORD}", "env:DB_PASSWORD", 7]
    assert values(external(secret_variables="DB_*"), "${env:DB_PASSWORD}", *plain) == ["x1", *plain]


@pytest.mark.parametrize(
    ("reference", "advice"),
    [
        ("${env:OTHER}", "VGD_SECRET_VARIABLES"),
        ("${env:DB_USER}", "is not set"),
        ("${file:FOLDER/../outside}", "VGD_SECRET_FOLDERS"),
        ("${file:FOLDER/link}", "VGD_SECRET_FOLDERS"),
        ("${file:empty}", "an absolute path"),
        ("${file:FOLDER/none}", "was not found"),
        ("${file:FOLDER/empty}", "is empty"),
        ("${file:FOLDER/latin}", "UTF-8"),
        ("${file:FOLDER/large}", "1 MiB"),
        ("${vault:secret/data/a#b}", "VGD_VAULT_ADDRESS"),
    ],
)
def test_a_reference_that_is_not_allowed_or_leads_nowhere_says_why(tmp_path, reference, advice):
    folder = tmp_path / "allowed"
    folder.mkdir()
    files = {"../outside": b"x", "empty": b"\n", "latin": b"\xe4", "large": bytes(2**20 + 1)}
    for name, data in files.items():
        (folder / name).write_bytes(data)
    (folder / "link").symlink_to(tmp_path / "outside")
    secrets = external(secret_variables="DB_*", secret_folders=str(folder))
    with pytest.raises(
        PlatformError, match=f'Cannot resolve the secret .* of "mqtt-broker .n.": .*{advice}'
    ):
        values(secrets, reference.replace("FOLDER", str(folder)))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_is_read_as_people_save_it(tmp_path, encoding):
    (tmp_path / "db").write_bytes(" gefährlich\r\n".encode(encoding))
    secrets = external(secret_folders=[tmp_path])
    assert values(secrets, f"${{file:{tmp_path}/db}}") == [" gefährlich"]


def test_vault_is_asked_once_for_the_keys_of_one_secret(vault):
    secrets = external(**vault.settings, vault_token_file=vault.file, vault_namespace="plant")
    references = [f"${{vault:secret/data/plant/db#{key}}}" for key in DB]
    assert values(secrets, *references, "${vault:kv/mail}") == [
        "pump", "tulip-time", "5432", "of-version-1",
    ]  # fmt: skip
    assert vault.asked == [("/v1/secret/data/plant/db", "plant"), ("/v1/kv/mail", "plant")]


@pytest.mark.parametrize(
    ("place", "advice"),
    [
        ("secret/plant/db#user", "has data/ after"),
        ("secret/data/plant/db#pasword", "in the reference: password, port, user"),
        ("secret/data/plant/db", "after a #"),
        ("secret/../kv/mail", "not allowed"),
        ("kv/mail", "VGD_VAULT_PATHS"),
        ("auth/token/lookup-self#id", "not allowed"),
        ("team/auth/token/lookup-self#id", "no keys at this path"),
    ],
)
def test_a_wrong_path_of_vault_says_why(vault, place, advice):
    secrets = external(
        **vault.settings, vault_token_file=vault.file, vault_paths="secret/*, *auth*"
    )
    with pytest.raises(PlatformError, match=advice):
        values(secrets, f"${{vault:{place}}}")


def test_the_last_answer_stands_in_for_a_sealed_vault_but_not_after_a_refusal(vault):
    secrets, reference = external(**vault.settings, vault_token_file=vault.file), "${vault:kv/mail}"
    values(secrets, reference)
    vault.status = 503
    assert values(secrets, reference) == ["of-version-1"]
    vault.status, vault.token = 200, "s.other"
    with pytest.raises(PlatformError, match="403 permission denied"):
        values(secrets, reference)
    vault.status = 503
    with pytest.raises(PlatformError, match="Vault is sealed"):
        values(secrets, reference)


def test_a_role_logs_in_again_when_its_token_has_expired(vault):
    secrets = external(**vault.settings, vault_role_id="r", vault_secret_id_file=vault.file)
    for vault.token in ("s.first", "s.second"):
        assert values(secrets, "${vault:kv/mail}") == ["of-version-1"]


@pytest.mark.needs("openssl")
def test_a_redirect_is_followed_once_to_the_same_path_and_never_from_https_to_http(vault, tmp_path):
    certificate, key = tmp_path / "vault.pem", tmp_path / "vault.key"
    request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=vault"
    subprocess.run(
        ["openssl", *request.split(), "-addext", "subjectAltName=IP:127.0.0.1",
         "-out", certificate, "-keyout", key], check=True, capture_output=True,
    )  # fmt: skip
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with serving(tmp_path, tls) as standby, serving(tmp_path, tls) as active:

        def read(location):
            standby.location = location
            settings = {"vault_token_file": vault.file, "vault_ca_file": certificate}
            return values(external(**standby.settings, **settings), "${vault:kv/mail}")

        assert read(active.url + "{path}") == ["of-version-1"]
        for location, reason in (
            (vault.url + "{path}", "not encrypted, so nothing was sent"),
            (active.url + "/v1/auth/token/lookup-self", "other than the same path"),
            (standby.url + "{path}", "not the active node"),
        ):
            with pytest.raises(PlatformError, match=reason):
                read(location)
        assert (len(active.asked), vault.asked) == (1, [])


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({"vault_kubernetes_role": "a", "vault_role_id": "b"}, "Choose one way"),
        ({"vault_kubernetes_token_file": "token"}, "needs VGD_VAULT_KUBERNETES_ROLE"),
        ({"vault_auth_mount": "plant"}, "needs VGD_VAULT_ROLE_ID or"),
        ({"vault_auth_mount": "../sys", "vault_role_id": "r"}, "must be a path"),
    ],
)
def test_a_login_setting_without_effect_is_refused(vault, settings, reason):
    with pytest.raises(PlatformError, match=reason):
        values(external(**vault.settings, **settings), "${vault:kv/mail}")


@pytest.mark.asyncio
async def test_a_run_gets_the_value_and_the_store_keeps_the_reference(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path))
    monkeypatch.setenv("VGD_SECRET_VARIABLES", "PLANT_KEY")
    monkeypatch.setenv("PLANT_KEY", "from-outside")
    store = SecretStore(tmp_path / "secrets", installed())
    store.set("tab", {"KEY": "${env:PLANT_KEY}"})
    tab = {"id": "tab", "type": "tab", "env": [{"name": "KEY", "type": "cred"}]}
    rule = {"t": "set", "p": "key", "pt": "msg", "to": "KEY", "tot": "env"}
    change = {"id": "change", "type": "change", "z": "tab", "rules": [rule], "wires": [["out"]]}
    nodes = [change, {"id": "out", "type": "debug", "z": "tab"}]
    run = await start_run(FlowDocument([tab | {"vgd": {"secrets": ["KEY"]}}, *nodes]), installed())
    try:
        sent = asyncio.get_running_loop().create_future()
        run.tap("out", sent.set_result)
        run.send("change", {})
        assert (await asyncio.wait_for(sent, 30))["key"] == "from-outside"
    finally:
        await run.stop()
    assert store.export() == {"tab": {"KEY": "${env:PLANT_KEY}"}}
