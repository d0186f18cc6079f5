#!/usr/bin/env bash
# Boots Linux guests with the kernel's real NFS client and server. It needs root on Debian for x64, but no KVM.
# The guests run User-Mode Linux in a network namespace without a route out. Of the host's files, they see only /usr and
# DIR/share, both read-only. DIR/packages must be, or link to, the result of `unpack`.
#   guests.sh DIR unpack PACKAGE…    unpacks Debian packages and their missing dependencies into DIR/packages
#   guests.sh DIR confine COMMAND…   runs COMMAND at 10.9.0.1 in new namespaces; all guests end with it
# That command can call:
#   guests.sh DIR boot N             starts the guest 10.9.0.N, with DIR/share at /share and a lasting disk at /disk
#   guests.sh DIR run N SCRIPT       runs a shell script in the guest, and passes on its output and exit status
#   guests.sh DIR off N              cuts the guest's power
set -euo pipefail
self=$(realpath "$0")
dir=$(realpath -m "$1")
verb=$2
shift 2

unpack() {
  rm -rf "$dir/partial"
  mkdir -p "$dir"/partial/{debs,packages/usr/{bin,sbin,lib}}
  cd "$dir/partial/debs"
  for name in bin sbin lib; do ln -s "usr/$name" "../packages/$name"; done
  download "$@" || { flock /var/lib/apt apt-get update && download "$@"; }
  for deb in *.deb; do dpkg --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C ../packages; done
  ln -sfn uml/modules ../packages/usr/lib/modules
  mv -T ../packages "$dir/packages"
  rm -r "$dir/partial"
}

download() {
  apt-get install --simulate --reinstall --no-install-recommends "$@" | awk '/^Inst/ { print $2 }' | xargs apt-get -qq download
}

confine() {
  exec unshare --net --mount --pid --fork --kill-child --mount-proc "$self" "$dir" inside "$@"
}

# Creates the guests' network and their root directory.
inside() {
  [ $$ = 1 ] || { echo "use: confine COMMAND" >&2; exit 2; }
  ip link set lo up
  ip link add guests type bridge
  ip link set guests address 02:00:00:00:00:01 up
  ip address add 10.9.0.1/24 dev guests
  local tree=$dir/tree
  mkdir -p "$tree" "$dir/share"
  mount -t tmpfs tree "$tree"
  mkdir "$tree"/{usr,etc,etc-template,dev,proc,sys,run,tmp,var,mnt,root,disk,share}
  ln -s usr/bin usr/sbin usr/lib usr/lib64 "$tree"
  mount -t overlay usr -o "ro,lowerdir=$dir/packages/usr:/usr" "$tree/usr"
  mount --bind -o ro "$dir/share" "$tree/share"
  cp -a "$dir"/packages/etc/* /etc/alternatives "$tree/etc-template"
  install "$(dirname "$self")/guest-init.sh" "$tree/init"
  mount -o remount,ro "$tree"
  "$@"
}

boot() {
  local n=$1
  [ -e "$dir/disk$n" ] || { truncate -s 20G "$dir/disk$n"; mkfs.ext4 -q "$dir/disk$n"; }
  ip link show "tap$n" &>/dev/null || ip tuntap add "tap$n" mode tap
  ip link set "tap$n" master guests up
  # Each system call of a guest switches between two processes of the host, so these share one CPU.
  local cpus
  IFS=,- read -ra cpus < <(awk '/^Cpus_allowed_list/ { print $2 }' /proc/self/status)
  setsid taskset -c "${cpus[n % ${#cpus[@]}]}" "$dir/packages/usr/bin/linux.uml" mem=1500M "uml_dir=$dir/uml" "umid=$n" "hostfs=$dir/tree" \
    root=/dev/root rootfstype=hostfs ro init=/init "ubda=$dir/disk$n" con=null con0=null,fd:1 "N=$n" \
    "vec0:transport=tap,ifname=tap$n,gro=1,mac=02:00:00:00:01:$(printf %02x "$n")" </dev/null &>"$dir/console$n" &
  echo $! >"$dir/pid$n"
  while [ $SECONDS -lt 120 ] && kill -0 $!; do
    "$self" "$dir" run "$n" true 2>/dev/null && return
    sleep 1
  done
  tail "$dir/console$n" >&2
  return 1
}

run() {
  exec 3<>"/dev/tcp/10.9.0.$1/23"
  printf 'bash -c %q </dev/null; echo "@exit $?"; exit\n' "$2" >&3
  while IFS= read -r line <&3; do
    [[ $line =~ (.*)@exit\ ([0-9]+)$ ]] && { printf %s "${BASH_REMATCH[1]}"; return "${BASH_REMATCH[2]}"; }
    printf '%s\n' "$line"
  done
  return 255
}

off() {
  local pid
  pid=$(cat "$dir/pid$1")
  kill -KILL -- "-$pid"
  # The next boot needs the guest's disk and its network device.
  while [ $SECONDS -lt 30 ] && kill -0 -- "-$pid" 2>/dev/null; do sleep 0.1; done
  rm -rf "$dir/pid$1" "$dir/uml/$1"
}

case $verb in
  unpack | confine | inside) "$verb" "$@" ;;
  boot | run | off)
    ip link show guests >/dev/null # This fails outside of `confine`, where the addresses could belong to real machines.
    "$verb" "$@"
    ;;
  *) sed -n 2,10p "$self" >&2; exit 2 ;;
esac
