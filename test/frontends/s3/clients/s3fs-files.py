# /// script
# dependencies = ["s3fs==2027.1.0"]
# ///
"""With s3fs, pandas and others treat objects as files."""

import os

import s3fs

files = s3fs.S3FileSystem(endpoint_url=os.environ["AWS_ENDPOINT_URL"])
with open("tree/large", "rb") as file:
    content = file.read()
with files.open("s3fs-files/a/large", "wb", block_size=5 << 20) as out:
    out.write(content)
assert files.cat("s3fs-files/a/large") == content
with files.open("s3fs-files/a/large") as found:
    found.seek(7 << 20)
    assert found.read(99) == content[7 << 20 : (7 << 20) + 99]

files.pipe("s3fs-files/a/two", b"2")
files.mv("s3fs-files/a/two", "s3fs-files/c d/three")
files.invalidate_cache()
assert files.find("s3fs-files") == ["s3fs-files/a/large", "s3fs-files/c d/three"]
files.rm("s3fs-files/a", recursive=True)
files.invalidate_cache()
assert files.glob("s3fs-files/*/*") == ["s3fs-files/c d/three"]
