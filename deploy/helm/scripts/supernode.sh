#!/bin/bash
# Starts a SuperNode. Only the first pod founds a cluster, and only if there is none. With an empty volume, any other start joins
# the SuperNodes that are there, or recovers the cluster if there is no other.
set -euo pipefail

is_chosen() { [ -s /recovery/alone ] && [ "$(</recovery/alone)" = "$POD" ]; }
other_supernodes() { tr , '\n' </config/supernodes | grep -v "^$POD\." | paste -sd, || true; }

bash /config/check-volume.sh
if grep -qsE '"clusterId": *"[^"]' "$QDFS_DATA/identity.json"; then
  if is_chosen; then exec qdfs supernode "$@" --secure --without-others; fi
  exec qdfs supernode "$@" --secure
fi
if [[ $POD == *-0 && ! -s /admin/token ]] && ! bash /config/any-ready.sh "$(other_supernodes)"; then
  quorum=$(</config/quorum)
  if [ "$quorum" = none ]; then exec qdfs supernode "$@" --secure; fi
  exec qdfs supernode "$@" --secure --quorum "$quorum"
fi

cat >&2 <<TEXT
This volume has no SuperNode. It joins the other SuperNodes, or recovers the cluster from its DataNodes if it is the only one. For
that, the entry "key" of the Secret $NAME-recovery must have the recovery key; during an installation, it gets there by itself. If
the cluster of the Secret $NAME-admin is permanently lost, uninstall the release, delete its Secrets and volumes, and install anew.
That deletes all its files, so do it only if no DataNode has any that you need.
TEXT
for (( ; ; )); do
  others=$(other_supernodes)
  if [ -s /recovery/key ]; then
    if [ -z "$others" ] || is_chosen; then
      exec qdfs supernode "$@" --recover-from "$(</config/datanodes)" --recovery-key-file /recovery/key
    fi
    if bash /config/any-ready.sh "$others"; then exec qdfs supernode "$@" --join "$others" --recovery-key-file /recovery/key; fi
  fi
  sleep 2
done
