#!/bin/bash
# Installs the programs that the tests of installation lack, and prints the directory of those that are not Debian's.
set -euo pipefail
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-install-tools
exec 3>&1 >&2

missing=()
for tool in buildah curl mmdebstrap runc umoci; do command -v "$tool" || missing+=("$tool"); done
command -v ip || missing+=(iproute2)
command -v qemu-aarch64 || missing+=(qemu-user)
[ -e /usr/aarch64-linux-gnu/lib/libstdc++.so.6 ] || missing+=(libstdc++6-arm64-cross)
if [ ${#missing[@]} -gt 0 ]; then
  # Other tests may be installing something, and apt fails rather than waits.
  flock /var/lib/apt sh -c "apt-get update && apt-get install -y --no-install-recommends ${missing[*]}"
fi

# Several test files run this at once.
mkdir -p "$(dirname "$home")"
exec 4>"$home.lock"
flock 4
if [ ! -x "$home/bin/docker-compose" ] || [ ! -x "$home/bin/helm" ]; then
  command -v micromamba || { echo "docker-compose, Helm and Kubernetes come from conda-forge: install micromamba first"; exit 1; }
  if [ -d "$home/conda-meta" ]; then action=install; else action=create; fi
  micromamba $action -y -p "$home" -c conda-forge docker-compose etcd 'kubernetes-helm>=4' kubernetes-client kubernetes-server
fi
echo "$home/bin" >&3
