"""Mutual TLS for a cluster: the certificate authority, identities and role checks."""
