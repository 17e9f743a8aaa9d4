"""The command line ``vgd``: one file per subcommand, found by name."""

TASKS = {
    "common": ("run", "check"),
    "flows": ("nodes", "test", "draw", "diff", "merge", "flows"),
    "admin": ("doctor", "secret", "sandbox", "state"),
    "extend": ("new", "publish", "completion"),
}
