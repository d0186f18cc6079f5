# The kinds of commands that the post-install job of MinIO's Helm chart runs. Each upgrade of the chart runs them again.
mc alias set store "$ENDPOINT" "$ROOT_KEY" "$ROOT_SECRET"
for round in install upgrade; do
  mc stat store/photos || mc mb store/photos
  mc version enable store/photos
  mc anonymous set none store/photos
  mc admin policy info store photos || test $round = install
  mc admin policy create store photos photos.json
  if ! mc admin user info store anna; then
    test $round = install
    printf 'anna\nanna-secret\n' | mc admin user add store
  fi
  mc admin policy attach store photos --user=anna
  if ! mc admin user svcacct info store backup; then
    test $round = install
    mc admin user svcacct add --access-key backup --secret-key backup-secret --policy narrow.json store anna
  fi
done

# The new credentials have exactly the rights of their policies.
refused() { if "$@" > error 2>&1; then exit 1; else grep -i 'insufficient permissions\|denied\|access key' error; fi; }
mc cp photos.json anna/photos/a/one
mc cp photos.json anna/photos/b/two
mc cat backup/photos/a/one | cmp - photos.json
refused mc cat backup/photos/b/two
refused mc --json mb anna/other
mc admin accesskey info store backup --json | grep '"parentUser":"anna"'
mc admin accesskey disable store backup
refused mc cat backup/photos/a/one

mc admin info store | grep 'Used, 1 Bucket, 2 Objects'
mc admin info store | grep -E 'Drives: ([1-9])/\1 OK'
mc admin info store --json | grep '"endpoint":"dn-1 '
mc stat store/photos | grep 'Objects count: 2'
mc quota set store/photos --size 1KiB
if head -c 2000 /dev/zero | mc pipe anna/photos/large; then exit 1; fi
mc quota clear store/photos
head -c 2000 /dev/zero | mc pipe anna/photos/large

scrape() {
  token=$(mc admin prometheus generate "$1" | sed -n 's/.*bearer_token: //p')
  curl -sS --noproxy '*' -o metrics -w '%{http_code}' -H "Authorization: Bearer $token" "$ENDPOINT/minio/v2/metrics/cluster"
}
test "$(scrape store)" = 200
grep -m1 '^qdfs_' metrics
test "$(scrape anna)" = 403
