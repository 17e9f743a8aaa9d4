"""Nodered."""
