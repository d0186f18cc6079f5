import { expect, test } from "bun:test";
import { AssertionFailed, ignoreFailure, isExpected, isOperatingFailure, QdfsError } from "../../../src/core/base/errors.ts";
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

test("only a QdfsError is an operating failure, so ignoreFailure throws refusals of buckets and bugs again", () => {
  const failure = new QdfsError("NOT_FOUND", "");
  const others = [new BucketError("NoSuchBucket", "no bucket"), new S3Error("NoSuchKey", "no key"), new TypeError("a bug")];
  expect([failure, ...others, { code: "NOT_FOUND" }, undefined].filter(isOperatingFailure)).toEqual([failure]);
  expect(ignoreFailure(failure)).toBeUndefined();
  for (const error of others) expect(() => ignoreFailure(error)).toThrow(error);
});
