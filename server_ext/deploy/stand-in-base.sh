#!/usr/bin/env bash
# stand-in-base.sh NAME: makes a base for the Dockerfile where no container registry is in reach,
# from this machine's Debian mirror. It trusts the certificates that this machine trusts.
set -euo pipefail
suite=forky
if ! grep -qx ID=debian /etc/os-release || [ "$(id -u)" != 0 ]; then
  echo "A stand-in base requires root on Debian. Specify an image instead: --base IMAGE" >&2
  exit 2
fi
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
# shellcheck disable=SC2016  # a field of apt
mirrors=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $release" "Component: main")
mirror=${mirrors%%$'\n'*}
if [ -z "$mirror" ]; then
  echo "The sources of apt name no mirror for $release. Specify an image instead: --base IMAGE" >&2
  exit 2
fi
container=$(buildah from scratch)
trap 'buildah rm "$container" >/dev/null' EXIT
root=$(buildah mount "$container")

sources=$root/etc/apt/sources.list.d
mkdir -p "$sources" "$root"/{etc/ssl/certs,usr/local/share/ca-certificates}
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >"$sources/debian.list"
APT_SOURCES=$sources \
  "$(dirname "$0")/image/unpack-debian.sh" "$root" "$(dpkg --print-architecture)" '?essential' apt mawk
# A mirror may be a snapshot. Its age is accepted only if this machine's apt accepts it too.
apt-config dump Acquire::Check-Valid-Until >"$root/etc/apt/apt.conf.d/mirror"
ln -sf mawk "$root/usr/bin/awk"
cp "$root/usr/share/base-passwd/passwd.master" "$root/etc/passwd"
cp "$root/usr/share/base-passwd/group.master" "$root/etc/group"
cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/"
# The Dockerfile installs ca-certificates, which writes that file anew and adds those of this folder.
cp /etc/ssl/certs/ca-certificates.crt "$root/usr/local/share/ca-certificates/machine.crt"
buildah config --env PATH=/usr/bin:/usr/sbin --env PIP_CERT=/etc/ssl/certs/ca-certificates.crt "$container"
buildah commit --quiet "$container" "$1" >/dev/null
