"""The service ``vgd`` of a JupyterHub: a platform for each user and group, in a process of its own.

This process knows who asks and which spaces they may enter, starts and stops the processes of the
spaces, and hands requests on. It runs nothing of what people write. The credentials of the mail
server, the job broker and Vault stay here (`relay`).

Configuration files, charts and commands address this package as ``vgd_server.hub``.
"""
