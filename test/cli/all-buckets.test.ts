/** Which typed paths stand for all buckets, so that deleting them needs --yes. */
import { expect, test } from "bun:test";
import { meansAllBuckets } from "../../src/cli/locations/top-directory.ts";

test.each([
  ["/*", true, false],
  ["/{*,.*}", true, false],
  ["/{.*,*}/*", true, true],
  ["/*/*.*", true, true],
  ["/**", true, true],
  ["/*.*", false, false],
  ["/.*", false, false],
  ["/{logs,tmp}", false, false],
  ["/*/*.tmp", false, false],
])("the pattern %s, with -r: %p, without: %p", (path, withFlag, without) => {
  const item = { path, isExact: false };
  expect([meansAllBuckets(item, true), meansAllBuckets(item, false)]).toEqual([withFlag, without]);
});
