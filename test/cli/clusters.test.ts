/** clusters.json, as people edit it. */
import { expect, test } from "bun:test";
import { addressesOf, parseClusters } from "../../src/cli/locations/clusters.ts";

const parse = (text) => parseClusters(text, "clusters.json");

test("the order of the file holds, whatever the names are", () => {
  const clusters = parse('{"home": "a:1", "2": "b:2", "__proto__": "c:3",\n}');
  expect([...clusters.keys()]).toEqual(["home", "2", "__proto__"]);
  expect([undefined, "2", "__proto__"].map((name) => addressesOf(name, clusters))).toEqual([["a:1"], ["b:2"], ["c:3"]]);
  expect(() => addressesOf("constructor", clusters)).toThrow("there is no cluster called constructor");
  expect([parse(" \n").size, parse("{}").size]).toEqual([0, 0]);
});

test.each([
  ['{\n"a": "SECRET"\n"b": "y:1"\n}', "line 3: expected a comma or } before this"],
  ['{\n"a": SECRET\n}', "line 2: expected the addresses or the token in straight double quotes"],
  ['{\n"a": "SECRET\n}', "line 2: expected the addresses or the token in straight double quotes"],
  ["{\n“a”: “SECRET”\n}", "line 2: expected } or a name in straight double quotes"],
  ['{\n"a": "x:1",\n"a": "SECRET"\n}', 'line 3: "a" is there twice'],
  ['{\n// SECRET\n"a": "x:1"}', "line 2: JSON has no comments"],
  ['{"a": "SECRET"}\n{}', "line 2: expected nothing after }"],
  ['{\n"a": "SECRET",', "line 2: expected } or a name in straight double quotes"],
])("a mistake in %j is named by its line, and no token is shown", (text, message) => {
  expect(() => parse(text)).toThrow(new Error(`clusters.json: ${message}`));
});

test("a wrong address is blamed on its cluster", () => {
  expect(() => addressesOf(undefined, parse('{"home": "db:x"}'))).toThrow(
    'clusters.json, cluster home: "db:x" is not an address',
  );
});
