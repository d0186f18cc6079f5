from libcloud.storage.drivers.minio import MinIOStorageDriver
from steps import *

s3 = MinIOStorageDriver(ACCESS_KEY, SECRET_KEY, secure=URL.scheme == "https", host=URL.hostname, port=URL.port)


def read(key):
    return b"".join(bucket.get_object(key).as_stream())


with step("create-bucket"):
    bucket = s3.create_container(BUCKET)
with step("put"):
    Path("small").write_bytes(SMALL)
    bucket.upload_object("small", KEY, extra={"content_type": "text/csv", "meta_data": {"colour": "red"}})
with step("get"):
    same((read(KEY), bucket.get_object(KEY).meta_data), (SMALL, {"colour": "red"}))
with step("range"):
    same(b"".join(bucket.get_object(KEY).range_as_stream(2, 5)), b"234")
with step("stream"):
    bucket.upload_object_via_stream(iter([STREAMED]), "stream")
    same(read("stream"), STREAMED)
with step("multipart"):
    assert "-" in bucket.upload_object_via_stream(io.BytesIO(LARGE), "large").hash
    same(read("large"), LARGE)
with step("list"):
    # libcloud cannot choose the size of a page.
    for key in PAGED:
        bucket.upload_object("small", key)
    same([entry.name for entry in bucket.list_objects(prefix="pages/")], PAGED)
with step("bulk-delete"):
    assert all(entry.delete() for entry in bucket.list_objects())
with step("delete-bucket"):
    assert bucket.delete()
