import { expect, test } from "bun:test";
import { parseBucket, parseBucketName, parsePrefix } from "../../src/cli/flags/bucket-flag.ts";

test("commands take a bucket as S3 clients spell it, and limit no key to a pattern", () => {
  expect(["photos", "/photos/", "s3://photos"].map(parseBucketName)).toEqual(["photos", "photos", "photos"]);
  expect(["s3://photos/2024/", "/", "exact:/a*"].map(parsePrefix)).toEqual(["/photos/2024", "/", "/a*"]);
  expect(() => parsePrefix("/photos/*")).toThrow("not a pattern");
  expect(() => parseBucket("192.168.1.1")).toThrow("IP address");
});
