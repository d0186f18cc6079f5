# s3cmd gives up unless the ETag is the MD5 of what it has sent.
host=${AWS_ENDPOINT_URL#http://}
s3() { s3cmd --config=/dev/null --no-ssl --host="$host" --host-bucket="$host" --no-progress "$@"; }
s3 sync --multipart-chunk-size-mb=5 tree/ s3://s3cmd/tree/
mkdir copy
s3 sync s3://s3cmd/tree/ copy/
diff -r tree copy
s3 rb --recursive --force s3://s3cmd
