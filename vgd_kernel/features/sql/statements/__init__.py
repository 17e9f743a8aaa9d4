"""Reads the text of SQL, without a database.

- `splitting`: splits SQL into statements and binds placeholders. It needs only tokens.
- `syntax`: parses a statement with sqlglot, for `effects` (what it changes) and `column_use`.
- `access`: the files that a node's statements read and write.
"""
