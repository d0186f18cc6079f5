#!/bin/bash
# Installs MinIO's server if it is missing, and prints the directory that has it. differences.ts describes the default release.
set -euo pipefail
release=${1:-2025.01.20}
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-s3-clients/minio-server-$release
exec 3>&1 >&2
# Several test files run this at once.
mkdir -p "$(dirname "$home")"
exec 4> "$home.lock"
flock 4

if [ ! -x "$home/bin/minio" ]; then
  command -v micromamba || { echo "MinIO comes from conda-forge: install micromamba first"; exit 1; }
  micromamba create -y -p "$home" -c conda-forge "minio-server=$release"
fi
echo "$home/bin" >&3
