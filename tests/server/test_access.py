"""Roles decide behind Jupyter's Authorizer."""

import asyncio
import getpass

import pytest
from jupyter_server.auth import IdentityProvider, User

from vgd_kernel.model.rights import ROLES


class FromHub(IdentityProvider):
    """Knows everybody who has the token as somebody of a JupyterHub."""

    hub_user = {}  # noqa: RUF012 - set by the fixture

    async def get_user(self, handler):
        user = super().get_user(handler)
        user = await user if asyncio.iscoroutine(user) else user
        if user is None:
            return None
        user = User(username="ben")
        user.hub_user = self.hub_user
        return user


@pytest.fixture
def in_hub(jp_server_config, monkeypatch):
    """Let the server be one of a hub that speaks of roles, and Ben one who has none yet."""
    allowed = '["access:servers!server", "custom:vgd:runner"]'
    monkeypatch.setenv("JUPYTERHUB_OAUTH_CLIENT_ALLOWED_SCOPES", allowed)
    jp_server_config["ServerApp"]["identity_provider_class"] = FromHub
    ben = {"name": "ben", "scopes": ["access:servers!user=ben"], "groups": []}
    monkeypatch.setattr(FromHub, "hub_user", ben)
    return ben


async def test_scopes_of_a_hub_are_roles(in_hub, call):
    in_hub["scopes"].append("custom:vgd:runner")
    assert (await call("GET", "/me"))["permissions"] == sorted(ROLES["runner"])


async def test_who_lacks_a_permission_is_told_which(in_hub, call, echo):
    in_hub["scopes"].append("custom:vgd:runner")
    refused = await call(
        "PUT", "/deployments/{name}", name="plant", body={"flow": echo}, expect=403
    )
    assert "deployments:change" in refused["message"]


async def test_an_editor_may_not_send_saved_secrets_to_a_service_for_its_choices(in_hub, call):
    in_hub["scopes"].append("custom:vgd:editor")
    ask = "/editor/{question}"
    body = {"entry": {"id": "n", "type": "debug"}, "field": "name"}
    refused = await call("POST", ask, question="choices", body=body, expect=403)
    assert "deployments:change" in refused["message"]
    in_hub["scopes"].append("custom:vgd:operator")
    assert await call("POST", ask, question="choices", body=body) == {"value": []}


async def test_who_has_no_role_may_nothing(in_hub, call):
    await call("GET", "/me", expect=403)


@pytest.fixture
def group_with_a_role(jp_root_dir):
    (jp_root_dir / "vgd.toml").write_text('[rights.groups]\nplant = "operator"\n')


async def test_groups_of_a_hub_have_the_roles_of_the_settings(group_with_a_role, in_hub, call):
    in_hub["groups"].append("plant")
    assert (await call("GET", "/me"))["permissions"] == sorted(ROLES["operator"])


@pytest.fixture
def in_silent_hub(in_hub, monkeypatch):
    monkeypatch.delenv("JUPYTERHUB_OAUTH_CLIENT_ALLOWED_SCOPES")


async def test_a_hub_that_says_nothing_of_roles_leaves_the_server_to_its_owner(in_silent_hub, call):
    assert (await call("GET", "/me"))["permissions"] == sorted(ROLES["admin"])


@pytest.fixture
def known_by_the_token(jp_server_config):
    jp_server_config["ServerApp"]["identity_provider_class"] = IdentityProvider


@pytest.mark.exhaustive
async def test_who_has_nothing_but_the_token_has_the_name_of_the_account(known_by_the_token, call):
    assert (await call("GET", "/me"))["username"] == getpass.getuser()
