"""The ``vgd`` command line: one module per subcommand, discovered by name."""

TASKS = {
    "common": ("run", "check", "serve"),
    "flows": ("nodes", "test", "draw", "diff", "merge", "flows"),
    "admin": ("doctor", "secret", "token", "sandbox", "state"),
    "extend": ("new", "publish", "completion"),
}
