"""The ``vgd libp2p`` command, which installs js-libp2p."""

TASKS = {"extend": ("libp2p",)}
