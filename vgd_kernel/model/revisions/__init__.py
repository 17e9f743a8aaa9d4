"""Diffs and three-way merges of flows.

The TypeScript counterpart is `labextension/src/model/revisions`. The cases in
`tests/web/fixtures/revisions` test both.
"""
