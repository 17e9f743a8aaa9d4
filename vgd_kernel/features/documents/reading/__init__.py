"""Readers that convert files and web pages to text, with its page, heading or row."""
