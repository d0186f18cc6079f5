# restic signs every chunk of a body, as mc and all programs with MinIO's library for Go do.
export RESTIC_REPOSITORY=s3:$AWS_ENDPOINT_URL/restic RESTIC_PASSWORD=secret RESTIC_CACHE_DIR=$PWD/cache
restic init
restic backup tree
restic check --read-data
restic restore latest --target copy
diff -r tree copy/tree

rm -r tree/d1
restic backup tree
restic forget --keep-last 1 --prune
restic check
