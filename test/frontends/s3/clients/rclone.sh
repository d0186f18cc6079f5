# rclone compares the MD5 of what it has sent with the ETag. To change the time of an object, it copies the object to itself.
export RCLONE_CONFIG_S3_TYPE=s3 RCLONE_CONFIG_S3_PROVIDER=Other RCLONE_CONFIG_S3_ENV_AUTH=true
export RCLONE_CONFIG_S3_ENDPOINT=$AWS_ENDPOINT_URL RCLONE_CONFIG=/dev/null
rclone copy --s3-upload-cutoff 8M --s3-chunk-size 5M tree s3:rclone/tree
rclone check --download tree s3:rclone/tree
rclone copy s3:rclone/tree copy
diff -r tree copy

rm -r tree/d1 && echo new > tree/new && touch -d 2001-09-09 tree/large
rclone sync tree s3:rclone/tree
rclone check tree s3:rclone/tree
[ "$(rclone lsf --format t s3:rclone/tree/large | cut -c 1-10)" = 2001-09-09 ]
[ "$(rclone cat --offset 1 --count 1 s3:rclone/tree/new)" = e ]
rclone purge s3:rclone
