#!/bin/bash
export AWS_ENDPOINT_URL=$S3_ENDPOINT
url=s3://$S3_BUCKET
key="small/a b+ü.txt"
printf 0123456789 > small

# Runs the commands in $2, and stops at the first one that fails. Bash would ignore `set -e` in the condition of an `if`.
step() {
  (set -eo pipefail; eval "$2") > log 2>&1
  case $? in
    0) echo "ok $1" ;;
    *) echo "fail $1: $(tail -n 3 log | tr '\n' ' ')" ;;
  esac
}
api() { aws s3api "$1" --bucket "$S3_BUCKET" --output text "${@:2}"; }
is() { diff -b - <(printf '%s\n' "$@"); }

step create-bucket 'aws s3 mb "$url"'
step put 'aws s3 cp small "$url/$key" --content-type text/csv --metadata colour=red'
step get 'aws s3 cp "$url/$key" - | cmp - small'
step range 'api get-object --key "$key" --range bytes=2-4 range; is 234 < range'
step stream 'seq 50000 | aws s3 cp - "$url/stream"; aws s3 cp "$url/stream" - | cmp - <(seq 50000)'
step multipart 'aws s3 cp "$S3_LARGE_FILE" "$url/large" --metadata colour=red
  aws s3 cp "$url/large" large; cmp large "$S3_LARGE_FILE"'
# The CLI passes metadata on by itself only when it copies in parts.
step copy 'aws s3 cp "$url/large" "$url/copy"
  api get-object --key copy copy --query Metadata.colour | is red; cmp copy "$S3_LARGE_FILE"'
step presigned-get 'curl -fsS "$(aws s3 presign "$url/$key" --expires-in 600)" | cmp - small'
step list 'mkdir pages; touch pages/{0..4}; aws s3 sync pages "$url/pages"
  api list-objects-v2 --prefix pages/ --page-size 2 --query "Contents[].Key" | is "pages/0 pages/1" "pages/2 pages/3" pages/4'
step tags 'api put-object-tagging --key "$key" --tagging "TagSet=[{Key=team,Value=a b}]"
  api get-object-tagging --key "$key" --query TagSet | is "team a b"'
step versions 'api put-bucket-versioning --versioning-configuration Status=Enabled
  for body in old new; do echo $body | aws s3 cp - "$url/versioned"; done
  version=$(api list-object-versions --prefix versioned --query "Versions[1].VersionId")
  api get-object --key versioned --version-id="$version" older; is old < older'
step bulk-delete 'api list-object-versions --output json --query "{Objects: Versions[].{Key: Key, VersionId: VersionId}}" > all
  api delete-objects --delete file://all --query Errors | is None'
step delete-bucket 'aws s3 rb "$url"'
