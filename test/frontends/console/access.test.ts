/** Requests that other web sites make in somebody's browser, and must not. */

import { describe, expect, test } from "bun:test";
import { codeOf } from "../../../src/core/base/errors.ts";
import { bookmarkRedirect } from "../../../src/frontends/console/minio-bookmarks.ts";
import { checkHost, checkOrigin } from "../../../src/frontends/console/sign-in/access.ts";
import { consoleLocation } from "../../../src/frontends/s3/console-redirect.ts";

function isRefused(check: () => void): boolean {
  try {
    check();
    return false;
  } catch (error) {
    expect(codeOf(error)).toBe("ACCESS_DENIED");
    return true;
  }
}

describe("the host in a request", () => {
  const isUnknown = (host: string) => isRefused(() => checkHost(new Request(`http://${host}/`), new Set(["files.example"])));

  test("must be an address or a name of the server, because any web site can point its own name to us", () => {
    for (const known of ["localhost:7080", "127.0.0.1:7080", "10.0.0.9", "[::1]:7080", "files.example:7080"])
      expect([known, isUnknown(known)]).toEqual([known, false]);
    for (const strange of ["evil.example:7080", "127.0.0.1.evil.example", "localhost.evil.example", "files.example.evil.example"])
      expect([strange, isUnknown(strange)]).toEqual([strange, true]);
  });
});

describe("the origin of a request", () => {
  const isForeign = (method: string, headers: Record<string, string>) =>
    isRefused(() => checkOrigin(new Request("http://10.0.0.9:7080/api/status", { method, headers })));

  test("must be our own page for a change", () => {
    expect(isForeign("POST", { "sec-fetch-site": "same-origin", origin: "http://10.0.0.9:7080" })).toBe(false);
    expect(isForeign("POST", { origin: "http://10.0.0.9:7080" })).toBe(false); // over plain HTTP from another machine
    expect(isForeign("POST", { "sec-fetch-site": "same-site", origin: "http://10.0.0.9:9000" })).toBe(true);
    expect(isForeign("POST", { "sec-fetch-site": "cross-site", origin: "null" })).toBe(true);
    expect(isForeign("POST", { origin: "http://evil.example" })).toBe(true);
    expect(isForeign("POST", { "sec-fetch-site": "none" })).toBe(true);
    expect(isForeign("POST", {})).toBe(true);
  });

  test("must not be another site for a look", () => {
    expect(isForeign("GET", { "sec-fetch-site": "same-origin" })).toBe(false);
    expect(isForeign("GET", { "sec-fetch-site": "none" })).toBe(false); // typed
    expect(isForeign("GET", {})).toBe(false);
    expect(isForeign("GET", { "sec-fetch-site": "cross-site" })).toBe(true);
    expect(isForeign("GET", { origin: "http://evil.example" })).toBe(true);
  });
});

test("behind a proxy that drops the port from Host, a request works or its error names the cause", () => {
  const check = (headers: object) => () =>
    checkOrigin(new Request("http://store.test/", { method: "POST", headers: { origin: "http://store.test:81", ...headers } }));
  expect(check({ "sec-fetch-site": "same-origin" })).not.toThrow();
  expect(check({})).toThrow("reverse proxy");
});

test("bookmarks of MinIO lead to the console, and S3 requests do not", () => {
  const headers = { accept: "text/html", "user-agent": "Mozilla/5.0", host: "s3.test:9000" };
  const opened = (path: string) => bookmarkRedirect(new Request(`http://s3.test${path}`, { headers }))?.headers.get("location");
  expect(["/login", "/browser/photos/YQ==", "/other"].map(opened)).toEqual(["./#/", "./../../#/files/photos", undefined]);
  const folders = [
    "/browser/b/a%20%C3%A9%2Fc%2F",
    "/browser/b/YSDDqS9jLw==",
    "/buckets/b/browse/YSDDqS9jLw==",
    "/minio/b/a é/c/",
  ];
  for (const path of [...folders, "/browser/b/a é/c/file.txt"]) expect(opened(path)).toEndWith("#/files/b/a%20%C3%A9/c");
  expect(opened("/browser/b/100%/")).toEndWith("#/files/b/100%25");
  expect(opened("/buckets/b/admin/summary")).toEndWith("#/buckets/b");
  const location = (more: object) =>
    consoleLocation(
      { method: "GET", url: "/", headers: { ...headers, ...more } },
      { consoleAt: { port: 9001 }, domain: "s3.test" },
    );
  expect(location({})).toBe("http://s3.test:9001/");
  for (const more of [{ host: "site.s3.test" }, { authorization: "AWS" }, { accept: "*/*" }])
    expect(location(more)).toBeUndefined();
});
