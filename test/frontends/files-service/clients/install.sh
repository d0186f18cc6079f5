#!/bin/bash
# Installs grpcurl and a Python with grpcio, and prints their directory. With the argument "go", it also generates the Go client
# from files.proto, and builds it there.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-grpc-clients
exec 3>&1 >&2
bin=$home/bin
mkdir -p "$bin"
exec 4> "$home/tools.lock"
flock 4

from_conda() {
  command -v micromamba || { echo "$1 comes from conda-forge: install micromamba first"; exit 1; }
  [ -d "$home/$1/bin" ] || micromamba create -y -p "$home/$1" -c conda-forge "$1${2:+=$2}"
}

# This Python has a name of its own, because the directory is added to the PATH of other tests, too.
if [ ! -x "$bin/grpc-python" ]; then
  python3 -m venv "$home/venv"
  "$home/venv/bin/pip" install grpcio==1.86.1 grpcio-tools==1.86.1
  printf '#!/bin/bash\nexec %q "$@"\n' "$home/venv/bin/python" > "$bin/grpc-python"
  chmod +x "$bin/grpc-python"
fi
[ -x "$bin/grpcurl" ] || { from_conda grpcurl 1.9.3; ln -sf "$home/grpcurl/bin/grpcurl" "$bin"; }

if [ "${1:-}" = go ]; then
  exec 4> "$home/go.lock"
  flock 4
  command -v go || from_conda go-nocgo
  export PATH=$bin:$PATH:$home/go-nocgo/bin GOBIN=$bin CGO_ENABLED=0 GOFLAGS=-mod=mod
  mkdir -p "$home/qdfs"
  cd "$home/qdfs"
  cp "$here/go.mod" "$here/load.go" .
  go install google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc
  grpc-python -m grpc_tools.protoc -I "$here/../../../../proto/qdfs/v1" --go_out=.. --go-grpc_out=.. files.proto
  go build -o "$bin/files-load" .
fi
echo "$bin" >&3
