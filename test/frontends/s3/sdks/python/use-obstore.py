from datetime import timedelta

import obstore
from obstore.store import S3Store
from steps import *

s3 = S3Store(BUCKET, endpoint=ENDPOINT, client_options={"allow_http": URL.scheme == "http"})
attributes = {"Content-Type": "text/csv", "colour": "red"}


def read(key):
    return bytes(s3.get(key).bytes())


def keys(prefix=None, **options):
    return [entry["path"] for entry in s3.list(prefix, **options).collect()]


with step("put"):
    s3.put(KEY, SMALL, attributes=attributes, tags={"team": "a b"}, mode="create")
with step("get"):
    same(read(KEY), SMALL)
with step("range"):
    same(bytes(s3.get_range(KEY, start=2, end=5)), b"234")
with step("stream"):
    s3.put("stream", iter([STREAMED]))
    same(read("stream"), STREAMED)
with step("multipart"):
    assert "-" in s3.put("large", Path(LARGE_FILE))["e_tag"]
    same(read("large"), LARGE)
with step("copy"):
    s3.copy(KEY, "copy")
    same((read("copy"), s3.get("copy").attributes), (SMALL, attributes))
with step("presigned-get"):
    same(fetch(obstore.sign(s3, "GET", KEY, timedelta(hours=1))).read(), SMALL)
with step("presigned-put"):
    fetch(obstore.sign(s3, "PUT", "presigned", timedelta(hours=1)), SMALL)
    same(read("presigned"), SMALL)
with step("list"):
    # obstore cannot choose the size of a page, but it can continue after a key.
    for key in PAGED:
        s3.put(key, b"")
    same((keys("pages"), keys("pages", offset=PAGED[1])), (PAGED, PAGED[2:]))
with step("bulk-delete"):
    s3.delete(keys())
    same(keys(), [])
