"""Nodes that parse and serialize CSV, HTML, JSON, XML and YAML."""
