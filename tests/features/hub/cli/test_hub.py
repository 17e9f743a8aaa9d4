"""``vgd hub`` before a hub runs; `tests/integration/test_hub.py` lives with one."""

import json
import re
import socket
import sqlite3
import subprocess
import sys
import tomllib
from contextlib import closing
from pathlib import Path

import httpx
import pytest
from traitlets.config import PyFileConfigLoader

from vgd_kernel.cli.main import main
from vgd_kernel.features.hub import scaffold
from vgd_kernel.features.hub.api import HubApi
from vgd_kernel.features.hub.folder import ADMIN_SERVICE, SERVICE, TOKENS, HubFolder
from vgd_kernel.features.hub.rotation import rotate_tokens
from vgd_kernel.model.errors import PlatformError, ServerError
from vgd_kernel.services.client import Client
from vgd_kernel.settings import read_settings


@pytest.fixture
def hub(tmp_path, monkeypatch):
    """A hub whose port is taken."""
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"http://127.0.0.1:{taken.getsockname()[1]}"
        assert main(["hub", "init", str(tmp_path), "--accounts", "one", "--address", address]) == 0
        monkeypatch.chdir(tmp_path)
        yield tmp_path


def configuration(hub):
    return PyFileConfigLoader("jupyterhub_config.py", str(hub)).load_config()


def test_a_new_hub_is_private_confines_code_and_names_neither_its_path_nor_people(hub):
    settings = read_settings(hub, {})
    assert (settings.sandbox.confine, settings.hub.when_role_is_lost) == ("spaces", "stop")
    assert (hub / "guide/5_administration/1_hub.ipynb").is_file()
    for file in (*hub.glob("keys/*"), hub / "vgd.toml", hub / "jupyterhub_config.py"):
        assert file.stat().st_mode & 0o077 == 0
        assert str(hub) not in file.read_text()
    assert not any("users" in role for role in configuration(hub).JupyterHub.load_roles)


@pytest.mark.exhaustive
@pytest.mark.starts("sh")
def test_a_terminal_finds_vgd_after_its_profile_has_reset_the_path(hub):
    (hub / ".bash_profile").write_text("PATH=/usr/bin:/bin\n")
    variables = {**configuration(hub).Spawner.environment, "HOME": str(hub)}
    printed = subprocess.run(
        ["bash", "-l", "-i"], input=":\necho $PATH\n", env=variables, text=True,
        capture_output=True, check=True, start_new_session=True,
    ).stdout  # fmt: skip
    assert f"{Path(sys.executable).parent}:/usr/bin:/bin" in printed.splitlines()


@pytest.mark.exhaustive
def test_a_log_in_of_the_administrators_choice_takes_the_place_of_the_shared_password(hub):
    file = hub / "jupyterhub_config.py"
    own = 'c.JupyterHub.authenticator_class = "pam"\n'
    own += 'configure_folder(c, here, groups={"admin": ["it"]})'
    file.write_text(file.read_text().replace("configure_folder(c, here)", own))
    c = configuration(hub)
    assert (c.JupyterHub.authenticator_class, c.SharedPasswordAuthenticator) == ("pam", {})
    with_it = [role["name"] for role in c.JupyterHub.load_roles if "it" in role.get("groups", ())]
    assert with_it == ["vgd-admin", "vgd-admin-page"]


@pytest.mark.exhaustive
def test_the_openid_configuration_of_the_guide_loads_and_assigns_roles(hub):
    cells = json.loads((hub / "guide/5_administration/3_go_live.ipynb").read_bytes())["cells"]
    text = "".join(line for cell in cells for line in cell["source"])
    (example,) = re.findall("```python\n(.*?)```", text, re.S)
    (hub / "keys/oidc-secret").write_text("client-secret\n")
    file = hub / "jupyterhub_config.py"
    file.write_text(file.read_text().replace("configure_folder(c, here)", example))
    c = configuration(hub)
    assert c.GenericOAuthenticator.client_secret == "client-secret"
    roles = [role["name"] for role in c.JupyterHub.load_roles if "office" in role.get("groups", ())]
    assert roles == ["vgd-viewer"]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("path", "line", "address"),
    [
        ("", 'c.JupyterHub.base_url = "/jupyter/"', "http://127.0.0.1:8000/jupyter/"),
        ("/a/b", "", "http://127.0.0.1:8000/a/b/"),
        ("/a", 'c.JupyterHub.base_url = "a"', "http://127.0.0.1:8000/a/"),
        ("", "c.JupyterHub.port = 9000", "http://127.0.0.1:9000/"),
    ],
)
def test_a_path_or_a_port_keeps_the_listening_address(hub, monkeypatch, path, line, address):
    from jupyterhub.app import JupyterHub

    monkeypatch.setenv("VGD_HUB_ADDRESS", f"http://127.0.0.1:8000{path}")
    file, last = hub / "jupyterhub_config.py", "configure_folder(c, here)"
    file.write_text(file.read_text().replace(last, f"{line}\n{last}"))
    c = configuration(hub)
    app = JupyterHub(config=c)  # it is not started
    assert app.bind_url == c.JupyterHub.services[0]["environment"]["VGD_PUBLIC_URL"] == address
    assert address.endswith(f"0{app.base_url}")
    assert c.Spawner.environment["VGD_HUB_SERVICE"].endswith(f"{app.base_url}services/vgd/")


@pytest.mark.exhaustive
def test_a_base_url_that_comes_too_late_or_contradicts_the_address_is_refused(
    hub, capsys, monkeypatch
):
    file, last = hub / "jupyterhub_config.py", "configure_folder(c, here)"
    text, line = file.read_text(), 'c.JupyterHub.base_url = "/jupyter/"\n'
    file.write_text(text + line)
    assert main(["hub", "start"]) == 2
    assert "Move that line above" in capsys.readouterr().err
    file.write_text(text.replace(last, line + last))
    monkeypatch.setenv("VGD_HUB_ADDRESS", f"{read_settings(hub).hub.hub_address}/other")
    assert main(["hub", "start"]) == 2
    assert "Set only one of them" in capsys.readouterr().err


def test_a_redirect_or_a_web_page_is_not_an_empty_answer():
    def moved(request):
        return httpx.Response(302, headers={"Location": "/jupyter/hub/"})

    api = HubApi(1, "token")
    api.close()
    api._http = httpx.Client(base_url="http://hub", transport=httpx.MockTransport(moved))
    with closing(api), pytest.raises(PlatformError, match=r"redirects .* to /jupyter/hub/"):
        api.members()
    for answer, text in (
        (moved, "redirects to"),
        (lambda _: httpx.Response(200, html="<p>"), "page"),
    ):
        client = Client("http://hub", transport=httpx.MockTransport(answer))
        with client, pytest.raises(ServerError, match=text):
            client.me()


def test_the_documented_installation_has_the_extras_that_the_guide_names():
    root = Path(__file__).parents[4]
    extras = tomllib.loads((root / "pyproject.toml").read_text())["project"][
        "optional-dependencies"
    ]

    def named(text):
        return {
            name
            for names in re.findall(r"visualgriddev\[([\w,]+)]", text)
            for name in names.split(",")
        }

    guide = "".join(file.read_text() for file in root.glob("notebooks/[0-9]*/*.ipynb"))
    assert "visualgriddev[hub] @" not in guide
    assert named(guide) <= {"hub", "guide"} | named(str(extras["guide"]))
    assert "tables" in named(str(extras["hub"]))


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ("init --accounts one", "already exists"),
        ("init new --address hub.example.org", "an address with a port"),
        ("--folder guide start", "vgd hub init"),
        ("user list", "Run: vgd hub start"),
        ("start", "change hub_address in vgd.toml"),
        ("exec ada", "No command was given"),
        ("exec ../ada true", "Invalid space name"),
    ],
)
def test_what_cannot_be_done_says_what_to_do(hub, capsys, monkeypatch, command, advice):
    monkeypatch.setattr("shutil.which", lambda name, path: name)  # the proxy is installed
    assert main(["hub", *command.split()]) == 2
    assert advice in capsys.readouterr().err


def test_only_root_gives_people_accounts(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(scaffold, "is_root", lambda: False)
    assert main(["hub", "init", str(tmp_path), "--accounts", "system"]) == 2
    assert "--accounts one" in capsys.readouterr().err


def test_a_broken_configuration_is_refused_before_anything_is_changed(hub, capsys):
    token = (hub / "keys/admin-token").read_text()
    (hub / "jupyterhub_config.py").write_text("c.JupyterHub.port = = 1")
    assert main(["hub", "rotate"]) == 2
    assert "Nothing was stopped" in capsys.readouterr().err
    assert (hub / "keys/admin-token").read_text() == token
    assert main(["hub", "status"]) == 1


def test_rotation_renews_the_tokens_and_revokes_only_those_of_the_hubs_own_services(hub):
    folder = HubFolder(hub)
    before = {folder.key(name) for name in TOKENS}
    with closing(sqlite3.connect(hub / "hub.sqlite", isolation_level=None)) as database:
        database.execute("CREATE TABLE services (id, name)")
        database.execute("CREATE TABLE api_tokens (service_id)")
        for id, name in enumerate((SERVICE, ADMIN_SERVICE, "culler")):
            database.execute("INSERT INTO services VALUES (?, ?)", (id, name))
            database.execute("INSERT INTO api_tokens VALUES (?)", (id,))
        rotate_tokens(folder, f"sqlite:///{hub}/hub.sqlite")
        assert database.execute("SELECT * FROM api_tokens").fetchall() == [(2,)]
    assert not before & {folder.key(name) for name in TOKENS}
