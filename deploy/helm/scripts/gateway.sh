#!/bin/bash
# Runs a gateway with these flags. It gets the S3 keys from a SuperNode, and cannot start while none answers, or while the
# SuperNodes wait for their upgrade. Kubernetes would restart it after ever longer pauses, so this script tries again instead.
EXIT_UNAVAILABLE=5

# The gateway gets the signal, too. bash runs this trap when the gateway has finished its requests.
trap 'exit 0' TERM
while true; do
  # The token names only the SuperNode that has made it.
  QDFS_SUPERNODE="${QDFS_SUPERNODE%@*}@$(</config/supernodes)" qdfs s3 "$@"
  status=$?
  ((status == EXIT_UNAVAILABLE)) || exit $status
  sleep 2
done
