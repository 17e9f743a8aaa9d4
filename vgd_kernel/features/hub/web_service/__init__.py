"""The JupyterHub service ``vgd``, which runs a platform process for each user and group.

It authenticates requests, starts and stops spaces, and forwards requests to them. It runs no user
code. The credentials for the mail server, the job broker and Vault stay here (`relay`).

Configuration files, charts and commands address this package as ``vgd_server.hub``.
"""
