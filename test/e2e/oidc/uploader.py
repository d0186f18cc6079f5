# /// script
# dependencies = ["boto3==1.45.15"]
# ///
"""Uploads an object for each line of its input, with one client that finds its credentials by itself."""

import sys

import boto3

s3 = boto3.client("s3")
print("ready", flush=True)
for line in sys.stdin:
    s3.put_object(Bucket="home", Key=line.strip(), Body=b"content")
    print(line.strip(), flush=True)
