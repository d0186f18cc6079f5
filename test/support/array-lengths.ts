/**
 * Makes `toEqual` compare the lengths of arrays. Bun's own matcher takes `["a", undefined]` for `["a"]`, so a check such as
 * `expect(events.map((event) => event.name)).toEqual([])` could not fail for events without a name.
 * bunfig.toml preloads this file.
 */
import { expect } from "bun:test";

/** Values that contain themselves are compared only to this depth. */
const DEPTH_MAX = 12;
const builtIn = Object.getPrototypeOf(expect(0)).toEqual;

/** Whether two values that the built-in matcher finds equal have arrays of different lengths at the same place. */
function lengthsDiffer(a: unknown, b: unknown, depth = 0): boolean {
  if (depth > DEPTH_MAX || !(a instanceof Object) || !(b instanceof Object) || ArrayBuffer.isView(a)) return false;
  if (Array.isArray(a) && Array.isArray(b) && a.length !== b.length) return true;
  if (a instanceof Map && b instanceof Map) return [...a].some(([key, value]) => lengthsDiffer(value, b.get(key), depth + 1));
  return Object.keys(b).some((key) => lengthsDiffer(a[key], b[key], depth + 1));
}

expect.extend({
  toEqual(received: unknown, expected: unknown) {
    try {
      builtIn.call(expect(received), expected);
    } catch (error) {
      return { pass: false, message: () => (error as Error).message };
    }
    const values = () => `Expected: ${this.isNot ? "not " : ""}${Bun.inspect(expected)}\nReceived: ${Bun.inspect(received)}`;
    return { pass: !lengthsDiffer(received, expected), message: () => `expect(received).toEqual(expected)\n\n${values()}` };
  },
});
