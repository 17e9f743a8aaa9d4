"""Shared low-level mechanisms: files, processes, sockets, SQLite, retries and library patches.

Code that differs between Linux, macOS and Windows belongs here. These modules import only each
other and the model.
"""
