"""Hub commands: ``vgd hub``, ``share``, ``space``, ``files``, ``usage`` and ``limit``."""

TASKS = {"team": ("hub", "space", "share", "files", "usage", "limit")}
