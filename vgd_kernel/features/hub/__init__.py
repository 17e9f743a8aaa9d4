"""Running a JupyterHub from one folder: making it, starting it, and keeping its people."""
