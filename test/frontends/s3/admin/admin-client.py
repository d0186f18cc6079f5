# /// script
# dependencies = ["minio==7.2.20"]
# ///
"""MinIO's admin client for Python manages users, groups, policies, service accounts and quotas."""

import json
import os
from urllib.parse import urlsplit

from minio import Minio, MinioAdmin
from minio.credentials import StaticProvider
from minio.error import MinioAdminException

address = urlsplit(os.environ["ENDPOINT"]).netloc
root = os.environ["ROOT_KEY"], os.environ["ROOT_SECRET"]
admin = MinioAdmin(endpoint=address, credentials=StaticProvider(*root), secure=False)

admin.user_add("anna", "anna-secret")
admin.policy_add("photos", policy_file="photos.json")
assert json.loads(admin.policy_info("photos")) == json.load(open("photos.json"))
assert "photos" in json.loads(admin.policy_list())
admin.policy_set("readwrite", user="anna")
assert json.loads(admin.attach_policy(["photos"], user="anna"))["policiesAttached"] == ["photos"]
admin.group_add("staff", ["anna"])
admin.group_disable("staff")
assert json.loads(admin.group_info("staff"))["status"] == "disabled"
assert json.loads(admin.group_list()) == ["staff"]
assert json.loads(admin.user_info("anna"))["memberOf"] == ["staff"]
assert json.loads(admin.user_list())["anna"]["policyName"] == "photos,readwrite"
assert json.loads(admin.get_policy_entities(["anna"], [], []))["userMappings"][0]["policies"] == ["photos", "readwrite"]

admin.group_enable("staff")  # a disabled group locks its members out
Minio(address, access_key="anna", secret_key="anna-secret", secure=False).make_bucket("photos")
admin.bucket_quota_set("photos", 1 << 20)
assert json.loads(admin.bucket_quota_get("photos"))["quota"] == 1 << 20
admin.bucket_quota_clear("photos")
assert json.loads(admin.info())["buckets"] == {"count": 1}
assert json.loads(admin.get_data_usage_info())["bucketsCount"] == 1

# This policy needs two encrypted pieces, both in the request and in the answer.
resources = [f"arn:aws:s3:::photos/{number:020}/*" for number in range(400)]
large = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": resources}]}
key = json.loads(admin.add_service_account(policy=large, expiration="2099-01-01T00:00:00Z"))["credentials"]["accessKey"]
admin.update_service_account(access_key=key, name="nightly")
account = json.loads(admin.get_service_account(key))
assert (json.loads(account["policy"]), account["name"], account["expiration"]) == (large, "nightly", "2099-01-01T00:00:00Z")
assert [each["accessKey"] for each in json.loads(admin.list_service_account(root[0]))["accounts"]] == [key]
admin.delete_service_account(key)

admin.detach_policy(["photos"], user="anna")
admin.policy_remove("photos")
admin.group_remove("staff", ["anna"])
admin.group_remove("staff")
admin.user_disable("anna")
admin.user_remove("anna")
assert json.loads(admin.user_list()) == {}
try:
    admin.user_info("anna")
    raise AssertionError("the user still exists")
except MinioAdminException as error:
    assert "XMinioAdminNoSuchUser" in str(error), error
