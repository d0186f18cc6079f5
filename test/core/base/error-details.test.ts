import { expect, test } from "bun:test";
import { detailsOf, isArchivedVersion, leaseRefusalOf } from "../../../src/core/base/error-details.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";

test("a detail counts only with the error code to which it belongs", () => {
  expect(isArchivedVersion(new QdfsError("NOT_FOUND", "", { archived: true }))).toBe(true);
  expect(isArchivedVersion(new QdfsError("CORRUPT", "", { archived: true }))).toBe(false);
  expect(isArchivedVersion({ code: "NOT_FOUND", details: { archived: true } })).toBe(false);
  expect(leaseRefusalOf(new QdfsError("WRONG_STATE", "", { lease: "gone" }))).toBe("gone");
  expect(leaseRefusalOf(new QdfsError("CONFLICT", "", { lease: "later" }))).toBeUndefined();
});

test("a detail of the wrong type, as another server may send it, counts as missing", () => {
  const error = new QdfsError("NOT_FOUND", "", { path: "/a", version: "2", archived: "yes", kept: null, constructor: 1 });
  expect(detailsOf(error, "NOT_FOUND")).toEqual({ path: "/a" });
  expect(detailsOf(error)).toEqual({ path: "/a" });
});
