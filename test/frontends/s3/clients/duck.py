# /// script
# dependencies = ["duckdb==2.0.0", "duckdb-extension-httpfs==2.0.0"]
# ///
"""DuckDB signs and sends requests by itself. Its S3 extension comes from PyPI here, which needs no access to DuckDB's servers."""

import os
from pathlib import Path

import duckdb
import duckdb_extension_httpfs

[extension] = Path(duckdb_extension_httpfs.__path__[0]).glob("extensions/*/httpfs.duckdb_extension")
db = duckdb.connect()
db.execute(f"LOAD '{extension}'")
key, secret = os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
host = os.environ["AWS_ENDPOINT_URL"].removeprefix("http://")
db.execute(f"CREATE SECRET (TYPE s3, KEY_ID '{key}', SECRET '{secret}', ENDPOINT '{host}', URL_STYLE 'path', USE_SSL false)")

db.execute("COPY (SELECT i, i % 7 AS k FROM range(500_000) t(i)) TO 's3://duck/table' (FORMAT parquet, PARTITION_BY (k))")
found = db.execute("SELECT count(*), sum(i) FROM 's3://duck/table/*/*.parquet' WHERE k = 3").fetchall()
assert found == [(71_429, sum(range(3, 500_000, 7)))], found
db.execute("COPY (SELECT * FROM range(10)) TO 's3://duck/a b+.csv'")
assert db.execute("SELECT sum(range) FROM 's3://duck/a b+.csv'").fetchall() == [(45,)]
