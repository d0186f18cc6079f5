# /// script
# dependencies = ["deltalake==1.8.0"]
# ///
"""Creates, rewrites or prints the Delta table of busy-programs.test.ts."""

import sys

from arro3.core import Array, DataType, Table
from deltalake import DeltaTable, QueryBuilder, write_deltalake

URL = "s3://delta/table"
options = {"AWS_ALLOW_HTTP": "true", "AWS_REGION": "us-east-1"}


def append(numbers: range) -> None:
    for number in numbers:
        rows = Table.from_pydict({"number": Array([number], type=DataType.int64())})
        write_deltalake(URL, rows, mode="append", storage_options=options)
    DeltaTable(URL, storage_options=options).create_checkpoint()


if sys.argv[1] == "create":
    append(range(3))
elif sys.argv[1] == "rewrite":
    append(range(3, 6))
    table = DeltaTable(URL, storage_options=options)
    table.optimize.compact()
    deleted = table.vacuum(retention_hours=0, enforce_retention_duration=False, dry_run=False)
    assert len(deleted) == 6, deleted
else:
    query = QueryBuilder().register("saved", DeltaTable(URL, storage_options=options))
    print(query.execute("select number from saved order by number").read_all()["number"].to_pylist())
