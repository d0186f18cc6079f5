import { expect, test } from "bun:test";
import { formatExecutableLicenses } from "../../src/tools/licenses.ts";
import { LONG } from "../support/long.ts";

test.if(LONG)("the licences of a release cover Bun, the program's packages, the web console's and its fonts", async () => {
  const titles = [...(await formatExecutableLicenses()).matchAll(/^(\S+) \d+\.\d+\.\d+$/gm)].map(([, name]) => name);
  const expected = ["Bun", "clipanion", "preact", "@fontsource-variable/atkinson-hyperlegible-next"];
  expect(titles).toEqual(expect.arrayContaining(expected));
});
