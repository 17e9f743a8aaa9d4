"""A JupyterHub for a team, with the service `vgd` that runs all jobs and deployments.

`vgd hub init` created this file. After you edit it, run `vgd hub restart`. The address and ports
are in vgd.toml. Manage users with `vgd hub user`.
"""

from pathlib import Path

from vgd_server.hub.folder_configuration import configure_folder

c = get_config()  # noqa: F821 - provided by JupyterHub
here = Path(__file__).parent

# Add your own settings here. They take precedence over those of `configure_folder`. For TLS, use
# these lines with hub_address = "https://0.0.0.0:443" in vgd.toml:
#   c.JupyterHub.ssl_cert = "/etc/ssl/hub.example.org/fullchain.pem"
#   c.JupyterHub.ssl_key = "/etc/ssl/hub.example.org/privkey.pem"
#   c.JupyterHub.public_url = "https://hub.example.org"
# guide/5_administration/3_go_live.ipynb shows the settings for nginx and OpenID Connect.

configure_folder(c, here)
