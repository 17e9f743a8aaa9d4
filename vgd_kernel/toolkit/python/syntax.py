"""`ast.parse` under the name that node packages for earlier releases import."""

from ast import parse as parse_python

__all__ = ["parse_python"]
