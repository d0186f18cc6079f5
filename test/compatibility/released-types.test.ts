/** New methods of the library go onto a new interface, and new fields of `FileClient`'s results are optional. */
import { expect, test } from "bun:test";
import { LONG } from "../support/long.ts";
import { compileAgainst, releasedTypes } from "./released-types.ts";

test.each(releasedTypes())("a program that implements or calls the FileClient of %s compiles", (released) => {
  expect(() => compileAgainst(released)).not.toThrow();
});

test.if(LONG)("a new required method of FileClient would be noticed", () => {
  const addition = "export interface FileClient { newMethod(): void }";
  expect(() => compileAgainst(releasedTypes()[0], addition)).toThrow("newMethod");
});
