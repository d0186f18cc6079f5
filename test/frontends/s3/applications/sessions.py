# /// script
# dependencies = ["boto3==1.45.15", "minio==7.2.20"]
# ///
"""boto3 and MinIO's library get temporary credentials, as an Iceberg catalog does for each table."""

import io
import json
import os
from urllib.parse import urlsplit
from urllib.request import urlopen

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from minio import Minio, S3Error
from minio.credentials import AssumeRoleProvider

url, bucket = os.environ["AWS_ENDPOINT_URL"], "sessions"
table = {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": f"arn:aws:s3:::{bucket}/table/*"}
policy = json.dumps({"Version": "2012-10-17", "Statement": [table]})


def refusal(call):
    try:
        call()
    except ClientError as error:
        return error.response["Error"]["Code"]
    except S3Error as error:
        return error.code


boto3.client("s3", endpoint_url=url).create_bucket(Bucket=bucket)
sts = boto3.client("sts", endpoint_url=url)
role = {"RoleArn": "arn:aws:iam::123456789012:role/catalog", "RoleSessionName": "table"}
given = sts.assume_role(**role, Policy=policy, DurationSeconds=900)["Credentials"]
session = boto3.Session(given["AccessKeyId"], given["SecretAccessKey"], given["SessionToken"])
s3 = session.client("s3", endpoint_url=url, config=Config(signature_version="s3v4"))
s3.upload_file("tree/large", bucket, "table/large")
s3.put_object(Bucket=bucket, Key="table/a", Body=b"rows")
assert urlopen(s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "table/a"})).read() == b"rows"
assert refusal(lambda: s3.put_object(Bucket=bucket, Key="other/a", Body=b"")) == "AccessDenied"
assert refusal(lambda: sts.assume_role(**role, Policy="{}")) == "MalformedPolicyDocument"

key = {"access_key": os.environ["AWS_ACCESS_KEY_ID"], "secret_key": os.environ["AWS_SECRET_ACCESS_KEY"]}
for region in [None, "us-east-1"]:  # without one, it signs for the region ""
    provider = AssumeRoleProvider(sts_endpoint=url, **key, policy=policy, region=region)
    minio = Minio(urlsplit(url).netloc, credentials=provider, region="us-east-1", secure=False)
    minio.put_object(bucket, "table/b", io.BytesIO(b"more"), 4)
    assert minio.get_object(bucket, "table/a").read() == b"rows"
    assert refusal(lambda: minio.remove_object(bucket, "table/a")) == "AccessDenied"
