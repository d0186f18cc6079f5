#!/bin/bash
# Installs Synapse, and prints the directory of its programs. It needs the uv of test/frontends/s3/clients/install.sh.
set -euo pipefail
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-s3-clients/synapse
exec 3>&1 >&2

[ -x "$home/bin/python" ] || uv venv --no-python-downloads "$home"
uv pip sync --python "$home" --only-binary :all: "$(dirname "$0")/synapse-requirements.txt"
echo "$home/bin" >&3
