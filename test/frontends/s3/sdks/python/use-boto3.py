import boto3
from steps import *

s3 = boto3.client("s3", endpoint_url=ENDPOINT)
small = {"Bucket": BUCKET, "Key": KEY}


def read(key, **options):
    return s3.get_object(Bucket=BUCKET, Key=key, **options)["Body"].read()


with step("create-bucket"):
    s3.create_bucket(Bucket=BUCKET)
    s3.head_bucket(Bucket=BUCKET)
with step("put"):
    s3.put_object(**small, Body=SMALL, ContentType="text/csv", Metadata={"colour": "red"})
with step("get"):
    same(read(KEY), SMALL)
with step("range"):
    same(read(KEY, Range="bytes=2-4"), b"234")
with step("stream"):
    s3.upload_fileobj(Stream(), BUCKET, "stream")
    same(read("stream"), STREAMED)
with step("multipart"):
    s3.upload_file(LARGE_FILE, BUCKET, "large")
    assert "-" in s3.head_object(Bucket=BUCKET, Key="large")["ETag"]
    s3.download_file(BUCKET, "large", "download")
    same(Path("download").read_bytes(), LARGE)
with step("copy"):
    head = s3.head_object(**small)
    own = {"ContentType": head["ContentType"], "Metadata": head["Metadata"]}
    s3.copy_object(Bucket=BUCKET, Key="copy", CopySource=small, MetadataDirective="REPLACE", **own)
    copy = s3.get_object(Bucket=BUCKET, Key="copy")
    same((copy["Body"].read(), copy["ContentType"], copy["Metadata"]), (SMALL, "text/csv", {"colour": "red"}))
with step("presigned-get"):
    answer = fetch(s3.generate_presigned_url("get_object", {**small, "ResponseContentType": "text/x-other"}))
    same((answer.read(), answer.headers["Content-Type"]), (SMALL, "text/x-other"))
with step("presigned-put"):
    fetch(s3.generate_presigned_url("put_object", {"Bucket": BUCKET, "Key": "presigned", "ContentType": "text/csv"}), SMALL)
    same(read("presigned"), SMALL)
with step("list"):
    for key in PAGED:
        s3.put_object(Bucket=BUCKET, Key=key)
    for operation in ("list_objects", "list_objects_v2"):
        pages = s3.get_paginator(operation).paginate(Bucket=BUCKET, Prefix="pages/", MaxKeys=2)
        same([[entry["Key"] for entry in page["Contents"]] for page in pages], [PAGED[:2], PAGED[2:4], PAGED[4:]])
with step("tags"):
    tags = [{"Key": "team", "Value": "a b"}]
    s3.put_object_tagging(**small, Tagging={"TagSet": tags})
    same(s3.get_object_tagging(**small)["TagSet"], tags)
with step("versions"):
    s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
    for body in (b"old", b"new"):
        s3.put_object(Bucket=BUCKET, Key="versioned", Body=body)
    versions = s3.list_object_versions(Bucket=BUCKET, Prefix="versioned")["Versions"]
    same([read("versioned", VersionId=version["VersionId"]) for version in versions], [b"new", b"old"])
with step("bulk-delete"):
    answers = boto3.resource("s3", endpoint_url=ENDPOINT).Bucket(BUCKET).object_versions.delete()
    same([answer.get("Errors") for answer in answers], [None])
with step("delete-bucket"):
    s3.delete_bucket(Bucket=BUCKET)
