#!/bin/bash
# restic, rclone and Celery check what they have stored, and then change it. $1 numbers the run, from 0.
# $2 is a Python that has Celery.
set -euxo pipefail
cd "$HOME"
n=$1

check() {
  rclone check --download files s3:rclone/files
  rm -rf restored
  restic restore latest --target restored
  diff -r files restored/files
}

if [ "$n" = 0 ]; then
  rclone mkdir s3:celery
  restic init
  mkdir files
else
  check
  # Exit code 9 means that rclone has found nothing to upload again.
  status=0
  rclone sync --error-on-no-transfer files s3:rclone/files || status=$?
  [ "$status" = 9 ]
  rm "files/large-$((n - 1))"
fi

echo "kept $n" > "files/ü +50%-$n.txt"
echo "replaced $n" > files/replaced
head -c 6000000 /dev/urandom > "files/large-$n"
rclone sync files s3:rclone/files
restic backup files
restic forget --keep-last 1 --prune
restic check --read-data
check

"$2" "$(dirname "$0")/programs-celery.py" "$n"
# The bucket has one kept result of each run and the last temporary one, under the names that MinIO would give them.
diff <(rclone lsf -R s3:celery | sort) <(printf 'celery_result_backendcelery-task-meta-%s\n' $(seq -f kept-%g 0 "$n") "temporary-$n")
