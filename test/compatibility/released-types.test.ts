/** New methods of the library go onto a new interface, and new fields in the results of released interfaces are optional. */
import { expect, test } from "bun:test";
import { LONG } from "../support/long.ts";
import { compileAgainst, releasedInterfaces } from "./released-types.ts";

/** Later releases have the same types. The long tests also check all earlier ones. */
const RECENT_RELEASE = "2f50978f";
const checked = releasedInterfaces().filter(({ file }) => LONG || file.includes(RECENT_RELEASE));

test.each(checked)("a program that implements or calls $name of $file compiles", (released) => {
  expect(() => compileAgainst(released)).not.toThrow();
});

test.each(LONG ? releasedInterfaces() : [])("a required method that $file lacks would be noticed", (released) => {
  const addition = `export interface ${released.name} { newMethod(): void }`;
  expect(() => compileAgainst(released, addition)).toThrow("newMethod");
});
