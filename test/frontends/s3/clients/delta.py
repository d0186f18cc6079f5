# /// script
# dependencies = ["deltalake==1.8.0"]
# ///
"""Delta Lake commits with conditional writes. Without them, concurrent writers would lose rows."""

from concurrent.futures import ThreadPoolExecutor

from arro3.core import Array, DataType, Table
from deltalake import DeltaTable, write_deltalake

WRITERS = 4
ROWS = 100
options = {"AWS_ALLOW_HTTP": "true"}


def append(writer: int) -> None:
    rows = Table.from_pydict({"writer": Array([writer] * ROWS, type=DataType.int64())})
    write_deltalake("s3://delta/table", rows, mode="append", storage_options=options)


append(0)
with ThreadPoolExecutor(WRITERS) as pool:
    list(pool.map(append, range(1, WRITERS + 1)))
found = DeltaTable("s3://delta/table", storage_options=options)
assert found.version() == WRITERS
assert found.count() == (WRITERS + 1) * ROWS
