/** New methods of the library go onto a new interface, and new fields in the results of released interfaces are optional. */
import { expect, test } from "bun:test";
import { LONG } from "../support/long.ts";
import { compileAgainst, INTERFACES } from "./released-types.ts";

test.each(INTERFACES)("a program that implements or calls the released $name compiles", (released) => {
  expect(() => compileAgainst(released)).not.toThrow();
});

test.each(LONG ? INTERFACES : [])("a required method that the released $name lacks would be noticed", (released) => {
  const addition = `export interface ${released.name} { newMethod(): void }`;
  expect(() => compileAgainst(released, addition)).toThrow("newMethod");
});
