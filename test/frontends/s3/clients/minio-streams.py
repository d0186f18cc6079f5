# /// script
# dependencies = ["minio==7.2.20"]
# ///
"""MinIO's library for Python uploads streams whose length it does not know."""

import io
import os
from urllib.parse import urlsplit

from minio import Minio

client = Minio(
    urlsplit(os.environ["AWS_ENDPOINT_URL"]).netloc,
    access_key=os.environ["AWS_ACCESS_KEY_ID"],
    secret_key=os.environ["AWS_SECRET_ACCESS_KEY"],
    region=os.environ["AWS_REGION"],
    secure=False,
)
bucket, name = "minio-streams", "a stream ü"
with open("tree/large", "rb") as file:
    content = file.read()
client.put_object(bucket, name, io.BytesIO(content), -1, part_size=5 << 20, metadata={"colour": "blue"})
with client.get_object(bucket, name) as found:
    assert found.read() == content
assert client.stat_object(bucket, name).metadata["x-amz-meta-colour"] == "blue"
assert [entry.object_name for entry in client.list_objects(bucket, "a s", recursive=True)] == [name]
client.remove_object(bucket, name)
assert not list(client.list_objects(bucket))
