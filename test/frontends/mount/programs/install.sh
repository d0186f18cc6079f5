#!/bin/bash
# Installs the programs in its arguments if they are missing, and prints the directory of those that are not Debian's.
set -euo pipefail
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-mount-tools
PATH=$PATH:${CARGO_HOME:-$HOME/.cargo}/bin
exec 3>&1 >&2
mkdir -p "$home/bin"

crate() {
  grep -qs "^\"$1 $2 " "$home/.crates.toml" && return
  command -v cargo || { echo "$1 is a Rust crate: install cargo first"; exit 1; }
  # They mostly wait for the file system, so optimising them would only make the build slower.
  CARGO_PROFILE_DEV_DEBUG=false cargo install --locked --debug --root "$home" "$1@$2"
}

conda() {
  [ -x "$home/$1-$2/bin/$1" ] || {
    command -v micromamba || { echo "$1 comes from conda-forge: install micromamba first"; exit 1; }
    micromamba create -y -p "$home/$1-$2" -c conda-forge "$1=$2"
  }
  ln -sf "../$1-$2/bin/$1" "$home/bin/$1"
}

debian() {
  # Other tests may be installing something, and apt fails rather than waits.
  command -v "$1" || flock /var/lib/apt sh -c "apt-get update && apt-get install -y --no-install-recommends $1"
}

for program; do
  # Several runs may call this at the same time.
  exec 4> "$home/$program.lock"
  flock 4
  case $program in
    fsx) crate fsx 0.3.2 ;;
    pjdfstest) crate pjdfstest 0.2.2 ;;
    fio) conda fio 3.41 ;;
    *) debian "$program" ;;
  esac
done
echo "$home/bin" >&3
