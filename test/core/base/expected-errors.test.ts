import { expect, test } from "bun:test";
import { AssertionFailed, isExpected, QdfsError } from "../../../src/core/base/errors.ts";
import { BucketError } from "../../../src/core/bucket-settings/bucket-error.ts";
import { AdminError } from "../../../src/frontends/s3/admin/admin-error.ts";
import { S3Error } from "../../../src/frontends/s3-protocol/s3-error.ts";

test("the errors of the cluster, buckets and S3 are expected, and bugs are not", () => {
  const expected = [
    new QdfsError("NOT_FOUND", ""),
    new BucketError("NoSuchBucket", ""),
    new S3Error("NoSuchKey", ""),
    new AdminError("XMinioMalformedIAMPolicy", ""),
  ];
  const bugs = [new TypeError(), new AssertionFailed(), { code: "NOT_FOUND" }, undefined];
  expect([...expected, ...bugs].filter(isExpected)).toEqual(expected);
});
