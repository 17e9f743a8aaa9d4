"""Sandbox policies, the guard for paths and hosts, credentials, and redaction of secrets."""
