"""A JupyterHub for a team. Its service `vgd` keeps everybody's jobs and deployments.

`vgd hub init` has put this file here, `vgd hub start` runs it, and `vgd hub restart` takes in a
change. Address and ports stand in vgd.toml. People stand in no file: `vgd hub user` keeps them.
"""

from pathlib import Path

from vgd_server.hub.folder_configuration import configure_folder

c = get_config()  # noqa: F821 - JupyterHub gives it to this file
here = Path(__file__).parent

# Lines of your own go here, and go before what `configure_folder` would set. For example TLS, with
# hub_address = "https://0.0.0.0:443" in vgd.toml:
#   c.JupyterHub.ssl_cert = "/etc/ssl/hub.example.org/fullchain.pem"
#   c.JupyterHub.ssl_key = "/etc/ssl/hub.example.org/privkey.pem"
#   c.JupyterHub.public_url = "https://hub.example.org"
# guide/18_for_administrators.ipynb has the lines for nginx and for a login by OpenID Connect.

configure_folder(c, here)
