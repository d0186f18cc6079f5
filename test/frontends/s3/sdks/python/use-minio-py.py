from minio import Minio
from minio.commonconfig import CopySource, Tags
from minio.deleteobjects import DeleteObject
from minio.versioningconfig import VersioningConfig
from steps import *

s3 = Minio(URL.netloc, ACCESS_KEY, SECRET_KEY, secure=URL.scheme == "https")


def put(key, body, **options):
    s3.put_object(BUCKET, key, io.BytesIO(body), len(body), **options)


def read(key, **options):
    return s3.get_object(BUCKET, key, **options).read()


with step("create-bucket"):
    same(s3.bucket_exists(BUCKET), False)
    s3.make_bucket(BUCKET)
    # A client remembers the region of a bucket that it has created. A new one must ask for it.
    s3 = Minio(URL.netloc, ACCESS_KEY, SECRET_KEY, secure=URL.scheme == "https")
with step("put"):
    put(KEY, SMALL, content_type="text/csv", metadata={"colour": "red"})
with step("get"):
    same(read(KEY), SMALL)
with step("range"):
    same(read(KEY, offset=2, length=3), b"234")
with step("stream"):
    s3.put_object(BUCKET, "stream", Stream(), -1, part_size=5 << 20)
    same(read("stream"), STREAMED)
with step("multipart"):
    assert "-" in s3.fput_object(BUCKET, "large", LARGE_FILE).etag
    same(read("large"), LARGE)
with step("copy"):
    headers = s3.stat_object(BUCKET, KEY).metadata
    own = {name: value for name, value in headers.items() if name.lower().startswith(("x-amz-meta-", "content-type"))}
    s3.copy_object(BUCKET, "copy", CopySource(BUCKET, KEY), metadata=own, metadata_directive="REPLACE")
    copy = s3.stat_object(BUCKET, "copy")
    same((read("copy"), copy.content_type, copy.metadata["x-amz-meta-colour"]), (SMALL, "text/csv", "red"))
with step("presigned-get"):
    answer = fetch(s3.presigned_get_object(BUCKET, KEY, response_headers={"response-content-type": "text/x-other"}))
    same((answer.read(), answer.headers["Content-Type"]), (SMALL, "text/x-other"))
with step("presigned-put"):
    fetch(s3.get_presigned_url("PUT", BUCKET, "presigned", response_headers={"response-content-type": "text/csv"}), SMALL)
    same(read("presigned"), SMALL)
with step("list"):
    for key in PAGED:
        put(key, b"")
    same([entry.object_name for entry in s3.list_objects(BUCKET, "pages/")], PAGED)
    # Only the private method takes the size of a page.
    same([entry.object_name for entry in s3._list_objects(BUCKET, prefix="pages/", encoding_type="url", max_keys=2)], PAGED)
with step("tags"):
    tags = Tags.new_object_tags()
    tags["team"] = "a b"
    s3.set_object_tags(BUCKET, KEY, tags)
    same(s3.get_object_tags(BUCKET, KEY), tags)
with step("versions"):
    s3.set_bucket_versioning(BUCKET, VersioningConfig("Enabled"))
    for body in (b"old", b"new"):
        put("versioned", body)
    versions = s3.list_objects(BUCKET, "versioned", include_version=True)
    same([read("versioned", version_id=version.version_id) for version in versions], [b"new", b"old"])
with step("bulk-delete"):
    entries = s3.list_objects(BUCKET, recursive=True, include_version=True)
    same(list(s3.remove_objects(BUCKET, [DeleteObject(entry.object_name, entry.version_id) for entry in entries])), [])
with step("delete-bucket"):
    s3.remove_bucket(BUCKET)
