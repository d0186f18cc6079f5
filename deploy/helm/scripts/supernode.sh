#!/bin/bash
# Starts the SuperNode. If its volume is empty although there is a cluster, it recovers that cluster, and founds no second one.
set -euo pipefail

if grep -qsE '"clusterId": *"[^"]' "$QDFS_DATA/identity.json"; then exec qdfs supernode --secure; fi
if [ ! -s /admin/token ]; then exec qdfs supernode --secure --quorum "$(</config/quorum)"; fi

cat >&2 <<TEXT
This volume has no SuperNode, but the Secret $NAME-admin belongs to a cluster. It is recovered from its DataNodes, as soon as the
entry "key" of the Secret $NAME-recovery has the recovery key. If that cluster is gone for good, uninstall the release, delete its
Secrets and volumes, and install it again.
TEXT
until [ -s /recovery/key ]; do sleep 2; done
exec qdfs supernode --recover-from "$(</config/datanodes)" --recovery-key-file /recovery/key
