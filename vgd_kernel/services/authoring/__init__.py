"""Scaffolding and checks for third-party node packages."""
