#!/bin/bash
# Installs the S3 clients that are missing, and age, and prints the directory of those that are not Debian's.
set -euo pipefail
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-s3-clients
exec 3>&1 >&2
# Several test files call this at the same time.
mkdir -p "$home"
exec 4> "$home/lock"
flock 4

missing=()
for tool in age rclone; do command -v "$tool" || missing+=("$tool"); done
command -v fusermount3 || missing+=(fuse3)
python3 -c "import ensurepip, venv" || missing+=(python3-venv)
if [ ${#missing[@]} -gt 0 ]; then
  # Other tests may be installing something, and apt fails rather than waits.
  flock /var/lib/apt sh -c "apt-get update && apt-get install -y --no-install-recommends ${missing[*]}"
fi

# uv installs Python's packages, also those that a script names in its first lines.
[ -x "$home/uv/bin/uv" ] || { python3 -m venv "$home/uv" && "$home/uv/bin/pip" install uv==0.14.1; }
export UV_TOOL_DIR=$home/tools UV_TOOL_BIN_DIR=$home/bin
for tool in awscli==1.46.3 s3cmd==2.4.0; do "$home/uv/bin/uv" tool install "$tool"; done
ln -sf ../uv/bin/uv "$home/bin/uv"

# Debian 12 has restic 0.14, whose `init` fails with a key for one folder, also on Amazon S3.
if [ ! -x "$home/bin/restic" ]; then
  command -v micromamba || { echo "mc and restic come from conda-forge: install micromamba first"; exit 1; }
  micromamba create -y -p "$home/conda" -c conda-forge minio-client=2025.08.13 restic=0.18.1
  for tool in mc restic; do ln -sf "../conda/bin/$tool" "$home/bin/$tool"; done
fi
echo "$home/bin" >&3
