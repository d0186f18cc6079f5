/** What a person sees of the catalogue. */
import { expect, test } from "bun:test";
import { pathsToGrantedDirectories, requireListAccess, requirePrefixListAccess } from "../../../src/core/access/visible.ts";
import type { Grant } from "../../../src/core/ports.ts";

const anna: Grant = { name: "anna", role: "reader", prefixes: ["/photos/2026/may", "/photos/old", "/music"] };

test("all of one's own directories, and nothing but the way to them above", () => {
  const seen = (directory: string) => pathsToGrantedDirectories(directory, false, anna);
  expect(seen("/photos/old")).toBeUndefined();
  expect(seen("/photos/old/a")).toBeUndefined();
  expect(seen("/")).toEqual(["/music", "/photos"]);
  expect(seen("/photos")).toEqual(["/photos/2026", "/photos/old"]);
  expect(seen("/photos/2026/")).toEqual(["/photos/2026/may"]);
});

test("no other directories, and none with everything below that contains them", () => {
  expect(() => pathsToGrantedDirectories("/secret", false, anna)).toThrow(
    "anna has access to /photos/2026/may, /photos/old, /music, not to /secret",
  );
  expect(() => pathsToGrantedDirectories("/photos", true, anna)).toThrow("not to /photos");
  expect(() => requireListAccess("/pho", anna)).toThrow("not to /pho");
  expect(() => requireListAccess("/music", anna)).not.toThrow();
  for (const beginning of ["", "/pho", "/music"]) expect(() => requirePrefixListAccess(beginning, anna)).toThrow("not to");
  expect(() => requirePrefixListAccess("/music/", anna)).not.toThrow();
});

test("everything in an open cluster", () => {
  expect(pathsToGrantedDirectories("/", true, undefined)).toBeUndefined();
});
