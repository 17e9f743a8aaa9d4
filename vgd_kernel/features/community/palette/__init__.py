"""The palette manager: searches npm, installs packages and serves their original forms."""
