"""The public paths of the JupyterHub service, whose code is in `features.hub.web_service`."""
