/** How logins are remembered. */
import { expect, test } from "bun:test";
import { nameFor } from "../../src/cli/commands/access/login.ts";
import { formatToken, type Token } from "../../src/core/access/token.ts";

function tokenOf(cluster: number, person = 1): Token {
  return { fingerprint: Buffer.alloc(16, cluster), seed: Buffer.alloc(16, person), addresses: ["10.0.0.9:7000"] };
}

test("a login replaces the token of the same cluster, and of no other", () => {
  const [first, second] = [1, 2].map((cluster) => formatToken(tokenOf(cluster)));
  const clusters = new Map(Object.entries({ main: first ?? "", "main-2": second ?? "" }));
  expect(nameFor(tokenOf(1), new Map())).toBe("main");
  expect([1, 2, 3].map((cluster) => nameFor(tokenOf(cluster, 7), clusters))).toEqual(["main", "main-2", "main-3"]);
  expect(nameFor(tokenOf(1), new Map([["main", "10.0.0.9:7000"]]))).toBe("main-2"); // an open cluster
});
