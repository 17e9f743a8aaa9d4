# Fails if a locked dependency has a known vulnerability. It installs none of them.
# The locks in tests/ are left out: they hold other products, which the tests compare with.
name: Audit

on:
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  python:
    name: Python ${{ matrix.python }} on ${{ matrix.os }}
    strategy:
      fail-fast: false
      matrix:
        # pip-audit skips the pins whose markers name another system or version of Python.
        include:
          - { os: ubuntu-latest, python: "3.14" }
          - { os: windows-latest, python: "3.14" }
          - { os: macos-latest, python: "3.15" }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - run: python -m pip install pip-audit
      - run: pip-audit --strict --disable-pip --requirement requirements.lock

  npm:
    name: npm in ${{ matrix.folder }}
    strategy:
      fail-fast: false
      matrix:
        folder:
          - .
          - vgd_kernel/features/community/runtime
          - vgd_kernel/features/libp2p/runtime
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # with the development dependencies, because the package bundles several of them
      - run: npm audit --package-lock-only
        working-directory: ${{ matrix.folder }}
