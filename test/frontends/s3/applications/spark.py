# /// script
# dependencies = ["boto3==1.45.15", "pyspark==4.3.0"]
# ///
"""With the magic committer, Spark's tasks begin multipart uploads, and the job completes them all at its end."""

import json
import os
import sys
from pathlib import Path

import boto3
from pyspark.sql import SparkSession

url, table = os.environ["AWS_ENDPOINT_URL"], "s3a://spark/table"
s3 = boto3.client("s3", endpoint_url=url)
s3.create_bucket(Bucket="spark")

os.environ |= {"SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_HOSTNAME": "localhost", "PYSPARK_PYTHON": sys.executable}
manual = (Path(__file__).parents[4] / "docs/guides/s3.md").read_text().replace("http://10.0.0.5:9000", url)
as_documented = dict(line.split() for line in manual.splitlines() if line.startswith("spark."))
assert as_documented["spark.hadoop.fs.s3a.endpoint"] == url
for_this_test = {
    "spark.master": "local[2]",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.driver.extraClassPath": f"{os.environ['INSTALLED']}/jars/*",
    "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
    "spark.ui.enabled": "false",
    "spark.hadoop.fs.s3a.aws.credentials.provider": "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider",
    # The gateways take turns with the connections.
    "spark.hadoop.fs.s3a.connection.ttl": "1ms",
}
spark = SparkSession.builder.config(map=as_documented | for_this_test).getOrCreate()


def rows(start, end):
    return spark.range(start, end, numPartitions=2).selectExpr("id % 3 AS part", "id AS n")


def found(where="true"):
    return sorted(row.n for row in spark.read.parquet(table).where(where).collect())


def keys():
    return [entry["Key"] for entry in s3.list_objects_v2(Bucket="spark")["Contents"]]


rows(0, 3_000).write.partitionBy("part").parquet(table)
summary = json.load(s3.get_object(Bucket="spark", Key="table/_SUCCESS")["Body"])
assert (summary["committer"], len(summary["filenames"])) == ("magic", 6), summary
assert found("part = 1") == list(range(1, 3_000, 3))

rows(3_000, 4_000).write.partitionBy("part").mode("append").parquet(table)
assert found() == list(range(4_000))

rows(0, 30).write.partitionBy("part").mode("overwrite").parquet(table)
assert found() == list(range(30))
assert not [key for key in keys() if "__magic" in key], keys()
assert "Uploads" not in s3.list_multipart_uploads(Bucket="spark")
spark.stop()
