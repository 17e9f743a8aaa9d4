"""Brings the canvas changes that earlier releases stored for a notebook up to date."""
