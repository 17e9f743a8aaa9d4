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

lock() { # FOLDER, then an npm command
  npm --prefix "$@" --package-lock-only --omit-lockfile-registry-resolved --no-audit --no-fund
}
runtime=vgd_kernel/features/community/runtime
node_red=$(npm view node-red version)
lock "$runtime" install --save-exact @node-red/{nodes,registry,runtime,util}@"$node_red"
lock tests/bench/nodered install --save-exact node-red@"$node_red"
for folder in "$runtime" vgd_kernel/features/libp2p/runtime tests/bench/nodered; do
  lock "$folder" update
done
# The libraries that we bundle for the Python engine must give the results of Node-RED's own.
read -ra bundled < <(python3 tests/tools/bundled_libraries.py)
lock . install --save-dev --save-exact "${bundled[@]}"
lock . update
