# Docker Registry stores an image. See scenario.sh. No request follows redirects, since the manual's settings disable them.
url=http://127.0.0.1:5000/v2
health_url=$url/
server=(docker-registry serve config.yml)
oci=application/vnd.oci.image

cat - settings > config.yml << END
version: 0.1
http: { addr: "127.0.0.1:5000" }
END

request_location() { request --write-out '%header{location}' "$@"; }
describe_blob() { echo "{\"mediaType\": \"$oci.$2\", \"digest\": \"sha256:$(sha256 "$1")\", \"size\": $(wc -c < "$1")}"; }

# A blob takes three requests. In each of the later two, the registry finds its multipart upload again by listing.
push_blob() {
  local location
  location=$(request_location -X POST $url/app/blobs/uploads/)
  location=$(request_location -X PATCH -H 'Content-Type: application/octet-stream' --data-binary "@$1" "$location")
  request -X PUT "$location&digest=sha256:$(sha256 "$1")"
}

store_files() {
  push_blob small
  push_blob large
  cat > manifest << END
{"schemaVersion": 2, "config": $(describe_blob small config.v1+json), "layers": [$(describe_blob large layer.v1.tar)]}
END
  request -H "Content-Type: $oci.manifest.v1+json" --upload-file manifest $url/app/manifests/latest
}

delete_local_data() { :; } # the registry has no directory

verify_files() {
  [ "$(request $url/_catalog)" = '{"repositories":["app"]}' ]
  [ "$(request $url/app/tags/list)" = '{"name":"app","tags":["latest"]}' ]
  request -H "Accept: $oci.manifest.v1+json" $url/app/manifests/latest | cmp - manifest
  for file in small large; do request "$url/app/blobs/sha256:$(sha256 $file)" | cmp - $file; done
}
