#!/usr/bin/env bash
# What tests (or the benchmark: need_tools.sh bench) need besides Python and Node.js. For the
# tests Chromium, the servers that flows talk to, etcd, promtool and nftables (lost packets); for the
# benchmark mosquitto, its clients, etcd and wrk; for the long tests also Wine.
# Debian's packages are installed when they are missing and we may; Kubernetes and Helm come from
# conda-forge into .venv/kubernetes, and Vault into .venv/vault, where there is micromamba.
set -euo pipefail
export PATH="$PATH:/usr/sbin:/usr/local/sbin"

missing=()
need() { # package command…
  local package=$1 name
  shift
  for name in "$@"; do command -v "$name" >/dev/null && return; done
  missing+=("$package")
}

purpose=${1:-tests}
need mosquitto mosquitto
need postgresql initdb /usr/lib/postgresql/*/bin/initdb
if [ "$purpose" = bench ]; then
  need mosquitto-clients mosquitto_sub
  need wrk wrk
  need etcd-server etcd
else
  need chromium-headless-shell chromium-headless-shell chromium chromium-browser
  need etcd-client etcdctl
  need etcd-server etcd
  need fish fish
  need influxdb influxd
  need nginx nginx
  need openssl openssl
  need prometheus promtool
  need redis-server redis-server
  need tinyproxy-bin tinyproxy
  need victoria-metrics victoria-metrics
  need zsh zsh
  [ "$(uname)" = Linux ] && need nftables nft
  [ "$(uname)" = Linux ] && need iproute2 ip
  [ "$(uname)" = Linux ] && need iptables iptables
  [ "$(uname)" = Linux ] && need buildah buildah
fi
if [ "$purpose" = "long tests" ] && [ "$(uname -sm)" = "Linux x86_64" ]; then
  need wine wine # brings wine64
  need binutils ld
fi

# Debian has no API server. Without these programs the tests that need them are skipped.
from_conda_forge() { # folder package=version…
  local folder=$1
  shift
  [ "$(cat "$folder/installed" 2>/dev/null)" = "$*" ] && return
  if ! command -v micromamba >/dev/null; then
    echo "visualgriddev: micromamba was not found, so the Kubernetes tests are skipped unless" \
      "kube-apiserver, kube-controller-manager, kubectl and helm are on the PATH." >&2
    return
  fi
  echo "Installing $* from conda-forge…"
  local staged=$folder.new # a test must not find half of them
  rm -rf "$staged"
  if micromamba create --yes --quiet --prefix "$staged" --override-channels -c conda-forge "$@" >/dev/null; then
    echo "$*" >"$staged/installed"
    rm -rf "$folder" && mv "$staged" "$folder"
  else
    echo "visualgriddev: Could not install $* from conda-forge; the tests that need them are skipped." >&2
  fi
}
if [ "$(uname)" = Linux ]; then
  from_conda_forge "$(cd "$(dirname "$0")/../.." && pwd)/.venv/kubernetes" \
    kubernetes-server=1.34.3 kubernetes-client=1.34.3 kubernetes-helm=4.2.0 actionlint=1.7.12
  [ "$purpose" = bench ] ||
    from_conda_forge "$(cd "$(dirname "$0")/../.." && pwd)/.venv/vault" vault=1.21.4
fi

[ ${#missing[@]} = 0 ] && exit 0

if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
  echo "Installing ${missing[*]} for the $purpose…"
  apt-get update -qq >/dev/null
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
  exit 0
fi
echo "visualgriddev: Missing packages for the $purpose: ${missing[*]}." \
  "Install them: sudo apt-get install ${missing[*]}" >&2
exit 1
