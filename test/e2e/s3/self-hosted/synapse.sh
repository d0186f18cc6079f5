# Synapse stores two media files. See scenario.sh.
url=http://127.0.0.1:8008
health_url=$url/health
server=(synapse_homeserver --config-path homeserver.yaml)

cat - settings > homeserver.yaml << END
server_name: example.com
report_stats: false
trusted_key_servers: []
signing_key_path: signing.key
macaroon_secret_key: test-secret
enable_registration: true
enable_registration_without_verification: true
media_store_path: media
database: { name: sqlite3, args: { database: synapse.db } }
listeners: [{ port: 8008, bind_addresses: [127.0.0.1], type: http, resources: [{ names: [client] }] }]
END

request_as_user() { request --oauth2-bearer "$token" "$@"; }
upload() {
  request_as_user -H 'Content-Type: application/octet-stream' --data-binary "@$1" $url/_matrix/media/v3/upload |
    json_field content_uri
}
download() { request_as_user "$url/_matrix/client/v1/media/download/${1#mxc://}"; }

store_files() {
  local user='{"username": "anna", "password": "test-password", "auth": {"type": "m.login.dummy"}}'
  token=$(request --json "$user" $url/_matrix/client/v3/register | json_field access_token)
  large_uri=$(upload large)
  small_uri=$(upload small)
}

delete_local_data() { rm -r media/local_content; }

verify_files() {
  download "$large_uri" | cmp - large
  download "$small_uri" | cmp - small
}
