#!/usr/bin/env bash
# Renew the lock files. None holds an address of a registry.
set -euo pipefail
tools=$(mktemp -d)
trap 'rm -rf "$tools"' EXIT
python3 -m venv "$tools"
"$tools/bin/pip" install --quiet uv
# PyTorch would add gigabytes to every installation, so its test installs it.
read -ra extras < <(python3 -c '
import tomllib
extras = tomllib.load(open("pyproject.toml", "rb"))["project"]["optional-dependencies"]
print(*(f"--extra={name}" for name in extras if name != "transformers"))')
"$tools/bin/uv" pip compile --upgrade --universal --python-version 3.14 "${extras[@]}" \
  --generate-hashes --no-header --no-emit-index-url --quiet pyproject.toml -o requirements.lock
"$tools/bin/uv" pip compile --upgrade --universal --python-version 3.14 --no-annotate --no-header \
  --no-emit-index-url --quiet tests/install/airflow.in -o tests/install/airflow.lock
for folder in . tests/bench/nodered; do
  npm --prefix "$folder" install --package-lock-only --omit-lockfile-registry-resolved \
    --no-audit --no-fund
done
