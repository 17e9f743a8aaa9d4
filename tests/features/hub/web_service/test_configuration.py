"""The configuration of a hub with the service: what an administrator has set stays."""

import asyncio

from traitlets.config import Config

from vgd_kernel.features.hub.web_service.configuration import configure


def test_scopes_roles_and_services_of_the_administrator_are_joined():
    c = Config()
    c.JupyterHub.custom_scopes = {"custom:grades:read": {"description": "see grades"}}
    c.JupyterHub.services.append({"name": "grades"})
    c.Spawner.environment.update({"TZ": "Europe/Berlin"})
    c.Spawner.oauth_client_allowed_scopes = ["custom:grades:read"]
    c.Spawner.server_token_scopes = lambda spawner: ["custom:grades:read", spawner]
    configure(c, {"viewer": {"users": ["eve"]}})

    assert {"custom:grades:read", "custom:vgd:viewer"} <= c.JupyterHub.custom_scopes.keys()
    assert [service["name"] for service in c.JupyterHub.services] == ["grades", "vgd"]
    assert c.Spawner.environment["TZ"] == "Europe/Berlin"
    assert {"custom:grades:read", "custom:vgd:viewer"} <= {*c.Spawner.oauth_client_allowed_scopes}
    passed = asyncio.run(c.Spawner.server_token_scopes("of this spawner"))
    assert {"custom:grades:read", "of this spawner", "custom:vgd:viewer"} <= {*passed}
