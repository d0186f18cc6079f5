# Gitea stores an object of Git LFS, an attachment and a package. See scenario.sh.
url=http://127.0.0.1:3000
health_url=$url/api/healthz
# Gitea refuses to run as root.
gitea=(unshare --map-user=nobody gitea --work-path "$PWD/gitea" --config "$PWD/app.ini")
server=("${gitea[@]}" web)
lfs_url=$url/anna/project.git/info/lfs/objects/$(sha256 large)
package_url=$url/api/packages/anna/generic/tool/1.0/small

cat - settings > app.ini << END
[server]
HTTP_ADDR = 127.0.0.1
ROOT_URL = $url
DISABLE_SSH = true
LFS_START_SERVER = true
[database]
DB_TYPE = sqlite3
PATH = $PWD/gitea.db
SQLITE_TIMEOUT = 60000
[repository]
ROOT = $PWD/repositories
[security]
INSTALL_LOCK = true
[oauth2]
; Generating its RSA key takes seconds.
ENABLED = false
[cron.update_checker]
ENABLED = false
END

request_as_user() { request --user anna:test-password "$@"; }

store_files() {
  "${gitea[@]}" admin user create --username anna --password test-password --email anna@example.com --must-change-password=false
  request_as_user --json '{"name": "project"}' $url/api/v1/user/repos
  request_as_user --upload-file large "$lfs_url/$(wc -c < large)"
  request_as_user --upload-file small $package_url
  local issues=$url/api/v1/repos/anna/project/issues
  request_as_user --json '{"title": "An issue"}' $issues
  attachment_url=$(request_as_user --form 'attachment=@small;filename=a.txt' $issues/1/assets | json_field browser_download_url)
}

delete_local_data() { rm -r gitea; }

verify_files() {
  request_as_user "$lfs_url" | cmp - large
  request_as_user $package_url | cmp - small
  request_as_user "$attachment_url" | cmp - small
}
