#!/bin/bash
# Runs one of the functions below, and prints nothing if all is well. $A and $B are the same empty directory on two mounts.
# $SOURCE is a local tree, and the working directory is local and empty.
set -euo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR
set -E

same() { diff -r --no-dereference --exclude=.git "$1" "$2"; }

# Runs a function with each mount and its letter, at the same time.
on_both() {
  "$1" "$A" a &
  "$1" "$B" b
  wait $!
}

with_tar() {
  tar -C "$SOURCE/.." --format=posix -cf tree.tar "${SOURCE##*/}"
  tar -C "$A" -xpf tree.tar
  # This compares modes, owners and times, too.
  tar -C "$B" --compare -f tree.tar
  same "$SOURCE" "$B/${SOURCE##*/}"
}

with_rsync() {
  rsync -a "$SOURCE/" "$A/copy"
  rsync -a --checksum --delete --itemize-changes "$SOURCE/" "$B/copy"
  rsync -a --delete "$SOURCE/d1/" "$B/copy"
  same "$SOURCE/d1" "$A/copy"
}

with_git() {
  git init -q --template= -b main local
  cp -a "$SOURCE/d1" "$SOURCE/d2" "$SOURCE/link" "$SOURCE/script" local
  git -C local add .
  git -C local commit -qm first
  git clone -q --template= local "$A/clone"
  git -C "$B/clone" status --short
  git -C "$B/clone" mv d1 moved
  echo more >> "$B/clone/script"
  git -C "$B/clone" commit -qam second
  git -C "$B/clone" repack -adq
  git -C "$A/clone" fsck --strict --no-progress
  git -C local pull -q --ff-only "$A/clone"
  test -d local/moved
  same local "$B/clone"
}

with_sqlite() {
  insert() { for row in $(seq "$1" "$2"); do echo "insert into t values ($row, zeroblob(9000));"; done; }
  { echo "create table t (id integer primary key, body);"; insert 1 6; } | sqlite3 -bail "$A/db"
  { echo "pragma journal_mode = wal;"; insert 7 12; echo "delete from t where id < 3;"; } | sqlite3 -bail "$B/db" | diff - <(echo wal)
  sqlite3 "$A/db" "pragma integrity_check; select sum(id), sum(length(body)) from t" | diff - <(echo ok; echo "75|90000")
}

with_touch() {
  touch -d @4294967296.123456789 "$A/late"
  touch -d @-1000 "$A/early"
  ln -s late "$A/link"
  touch -h -d @1 "$A/link"
  touch -a -d @2 "$A/late"
  (cd "$B" && stat -c %.9Y late early link) | diff - <(printf '%s\n' 4294967296.123456789 -1000.000000000 1.000000000)
}

with_appends() {
  append() { for line in $(seq 25); do echo "$2 $line" >> "$1/log"; done; }
  on_both append
  for mount in "$A" "$B"; do
    sort --stable -k1,1 "$mount/log" | diff - <(seq -f "a %g" 25; seq -f "b %g" 25)
  done
}

with_lock_files() {
  # dd opens with O_EXCL. Both must be ready for a name before either tries it.
  mkfifo ready-{10..24}
  take() {
    for lock in $(seq 10 24); do
      if [ "$2" = a ]; then : < "ready-$lock"; else : > "ready-$lock"; fi
      if dd of="$1/$lock" conv=excl status=none <<< "$2" 2>> "lost-$2"; then echo "$lock:$2"; fi
    done > "won-$2"
  }
  on_both take
  (cd "$A" && grep '' $(seq 10 24)) | diff - <(sort won-a won-b)
  test "$(cat lost-a lost-b | grep -c 'File exists')" = 15
}

"with_$1"
