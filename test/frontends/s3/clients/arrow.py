# /// script
# dependencies = ["pyarrow==27.0.0"]
# ///
"""pyarrow uses Amazon's library for C++. It sends parts with a checksum at their end, and needs no Content-Length."""

import os

import pyarrow as pa
import pyarrow.dataset as ds
from pyarrow import fs

s3 = fs.S3FileSystem(endpoint_override=os.environ["AWS_ENDPOINT_URL"])
table = pa.table({"k": [i % 5 for i in range(100_000)], "v": range(100_000)})
hive = ds.partitioning(pa.schema([("k", pa.int64())]), flavor="hive")
ds.write_dataset(table, "arrow/table", filesystem=s3, format="parquet", partitioning=hive)
found = ds.dataset("arrow/table", filesystem=s3, partitioning="hive").to_table(filter=ds.field("k") == 3)
assert sorted(found["v"].to_pylist()) == list(range(3, 100_000, 5))

with s3.open_output_stream("arrow/large") as out:
    for i in range(12):
        out.write(bytes([i]) * (1 << 20))
s3.move("arrow/large", "arrow/moved")
assert s3.open_input_file("arrow/moved").read_at(2, (5 << 20) - 1) == b"\x04\x05"
s3.delete_dir("arrow/table")
assert s3.get_file_info("arrow/table").type == fs.FileType.NotFound
