import { describe, expect, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { namesIn, parseRequest, withHeadersOfUrl } from "../../../src/frontends/s3-protocol/request.ts";
import { asS3Error, errorXml, S3Error } from "../../../src/frontends/s3-protocol/s3-error.ts";

const place = (target: string, host = "localhost:9000", domain?: string) => {
  const { bucket, key } = parseRequest("GET", target, ["Host", host], domain);
  return [bucket, key];
};

describe("a request", () => {
  test.each([
    ["/", "", ""],
    ["/photos", "photos", ""],
    ["/photos?list-type=2", "photos", ""],
    ["/photos/", "photos", ""],
    ["/photos/a/../b//c/", "photos", "a/../b//c/"],
    ["/photos//a", "photos", "/a"],
    ["/photos/a%2Fb+c%20d?x=/y", "photos", "a/b+c d"],
  ])("for %s names its bucket and key exactly", (target, bucket, key) => {
    expect(place(target)).toEqual([bucket, key]);
  });

  test("may name the bucket by the host, if there is a domain", () => {
    expect(place("/a/b", "Photos.s3.example.com:9000", "s3.example.com")).toEqual(["photos", "a/b"]);
    expect(place("/a/b", "s3.example.com", "s3.example.com")).toEqual(["a", "b"]);
    expect(place("/a/b", "photos.s3.example.com")).toEqual(["a", "b"]);
  });

  test("has a decoded query and headers", () => {
    const raw = ["X-Amz-Meta-A", "1", "x-amz-meta-a", "2", "X-Amz-Meta-B", "Ã¼", "X-Amz-Meta-C", "ü"]; // UTF-8, then Latin-1
    const { query, headers } = parseRequest("GET", "/b?prefix=a%20b+c%2B&uploads&x=1=2&x=3&", raw);
    expect([...query].sort()).toEqual([
      ["prefix", "a b c+"],
      ["uploads", ""],
      ["x", "1=2"],
    ]);
    expect(Object.fromEntries(headers)).toEqual({ "x-amz-meta-a": "1,2", "x-amz-meta-b": "ü", "x-amz-meta-c": "ü" });
  });

  test("may have headers in its URL, but no checksums", () => {
    const request = parseRequest("PUT", "/b/a?x-amz-meta-a=1&x-amz-acl=private&x-amz-checksum-crc32=AAAAAA%3D%3D", [
      "X-Amz-Acl",
      "x",
    ]);
    expect(Object.fromEntries(withHeadersOfUrl(request).headers)).toEqual({ "x-amz-meta-a": "1", "x-amz-acl": "x" });
  });

  test("has lists of names that are read at once, even if they are full of spaces", () => {
    expect(namesIn("A, b ,C")).toEqual(["a", "b", "c"]);
    // In quadratic time this takes hours, on any machine.
    const huge = `x${" ".repeat(4_000_000)}x`;
    expect(namesIn(huge).map(({ length }) => length)).toEqual([huge.length]);
  });

  test("cannot take an object for a bucket", () => {
    expect(() => place("/photos%2Fa")).toThrow(expect.objectContaining({ code: "InvalidBucketName" }));
  });

  test.each(["/b/%", "/b/%FF", "*", "http://s3/b"])("for %s is refused", (target) => {
    expect(() => place(target)).toThrow(expect.objectContaining({ code: "InvalidURI", status: 400 }));
  });
});

describe("an error", () => {
  test("is a document", () => {
    expect(errorXml(new S3Error("NoSuchKey", "No <key>", { Key: "a&b" }), "/b/a&b", "1")).toBe(
      '<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>NoSuchKey</Code><Message>No &lt;key&gt;</Message><Key>a&amp;b</Key>' +
        "<Resource>/b/a&amp;b</Resource><RequestId>1</RequestId></Error>",
    );
  });

  test("of qdfs gets the code that makes clients do the right thing", () => {
    const codes = (["NOT_FOUND", "VERSION_DIFFERS", "OVERLOADED", "QUORUM_UNAVAILABLE", "OUTCOME_UNKNOWN"] as const).map(
      (code) => {
        const { code: s3Code, status, cause } = asS3Error(new QdfsError(code, "why"));
        return [s3Code, status, cause];
      },
    );
    expect(codes).toEqual([
      ["NoSuchKey", 404, undefined],
      ["PreconditionFailed", 412, undefined],
      ["SlowDown", 503, undefined],
      ["ServiceUnavailable", 503, undefined],
      ["InternalError", 500, undefined],
    ]);
  });

  test("that is a bug stays one, and its message is not sent", () => {
    const bug = new TypeError("x is not a function");
    expect(asS3Error(bug)).toMatchObject({ code: "InternalError", cause: bug, message: expect.not.stringContaining("function") });
  });
});
