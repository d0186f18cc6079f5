#!/bin/bash
# Uses a MinIO with real tools. $1 numbers the release, from 0. Each run also changes what the earlier releases have written.
set -euxo pipefail
cd "$HOME"
n=$1

if [ "$n" = 0 ]; then
  mc mb m/plain m/restic
  mc mb --with-versioning m/versions m/suspended
  mc mb --with-lock m/locked
  mc anonymous set download m/plain/public
  mc quota set m/versions --size 5GiB
  restic init
fi
[ "$n" != 1 ] || mc version suspend m/suspended

mkdir -p "files/$n"
: > "files/$n/empty"
echo "small $n" > "files/$n/ü +&.txt"
head -c 200000 /dev/urandom > "files/$n/medium"
head -c $((n % 2 ? 300000 : 30)) /dev/urandom > files/resized
head -c 9000000 /dev/urandom > large

# When only the time of a file has changed, rclone copies the object onto itself with new metadata.
for bucket in plain versions suspended; do rclone copy files "s3:$bucket/rclone"; done
touch -d "2020-01-0$((n + 1))" "files/$n"/* files/0/medium files/resized
for bucket in plain versions suspended; do rclone copy files "s3:$bucket/rclone"; done

aws s3 cp large "s3://versions/aws/$n" --metadata color=red --cache-control no-cache
s3cmd --config /dev/null --no-ssl --host "${AWS_ENDPOINT_URL#*//}" --host-bucket "" put files/resized "s3://plain/s3cmd/$n"
restic backup files

tar -cf files.tar -C files "$n"
mc cp --disable-multipart --attr X-Amz-Meta-Snowball-Auto-Extract=true files.tar m/plain/files.tar
mc cp --preserve --tags "release=$n" --storage-class REDUCED_REDUNDANCY files/resized "m/plain/public/$n"
mc pipe "m/plain/piped/$n" < files/resized
mc cp m/versions/aws/0 "m/plain/copied/$n"
mc mb "m/versions/folder-$n/"
mc tag set m/versions/rclone/0/empty "seen=$n"
mc tag remove m/plain/public/0
mc rm m/versions/rclone/resized m/suspended/rclone/resized
mc cp files/resized "m/locked/$n"
mc retention set governance "$((n + 1))d" "m/locked/$n"
mc legalhold set "m/locked/$n"
mc legalhold clear m/locked/0

# Later releases do not rewrite the settings of this bucket.
mc mb --with-versioning "m/settings-$n"
mc tag set "m/settings-$n" "release=$n"
mc ilm rule add --noncurrent-expire-newer 20 --prefix "old-$n/" m/versions
mc ilm rule add --expire-days 400 --tags "a=$n" --prefix tagged/ m/plain

echo '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:Get*", "Resource": "arn:aws:s3:::versions/*"}]}' > policy
mc admin policy create m "policy-$n" policy
mc admin user add m "user-$n" "user-$n-secret"
mc admin group add m "group-$n" "user-$n"
mc admin policy attach m "policy-$n" --user "user-$n"
mc admin policy attach m writeonly --group "group-$n"
mc admin user svcacct add m "user-$n" --access-key "whole-$n" --secret-key "whole-$n-secret"
mc admin user svcacct add m "user-$n" --access-key "narrow-$n" --secret-key "narrow-$n-secret" --policy policy
mc admin user svcacct edit m narrow-0 --description "edited under release $n"
