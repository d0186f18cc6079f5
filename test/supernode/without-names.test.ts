/** What the SuperNode tells somebody who may only see one directory. */
import { expect, test } from "bun:test";
import type { Grant } from "../../src/core/ports.ts";
import { statusWithoutNames, withoutNames } from "../../src/supernode/without-names.ts";
import { observationsOf } from "../core/doctor/fakes.ts";

const NAMES = "chunk 0123456789abcdef-0 of /secret/plan is not repaired yet";
const OF_NODE = "the disk is full";
const REBALANCE = { moving: 1, waiting: 0, moved: 0, files: 0, chunks: 0, sizeBytes: 0, waitsFor: [NAMES] };
const seen = {
  alarms: [`dn-1: ${NAMES}`, `dn-1: ${OF_NODE}`],
  raised: [
    { node: 1, alarm: { kind: "corrupt", count: 3, words: [NAMES] } },
    { node: 1, alarm: { kind: "disk-full", count: 1, words: [OF_NODE] } },
  ],
  incomplete: `not settled in time: ${NAMES}`,
  rebalance: REBALANCE,
};
const { status } = observationsOf({ status: seen });
if (status === undefined) throw new Error("there is no status");

const guest = (prefix: string): Grant => ({ name: "guest", role: "reader", prefixes: [prefix] });

test("a reader of one directory learns no names of others from the state of the cluster", () => {
  const shown = statusWithoutNames(status, guest("/photos"));
  expect(JSON.stringify(shown)).not.toContain("secret");
  expect(shown.alarms).toEqual(["dn-1: corrupt: 3", `dn-1: ${OF_NODE}`]);
  expect(shown.incomplete).not.toBe("");
  expect(withoutNames({ incomplete: "" }, guest("/photos"))).toEqual({ incomplete: "" });
});

test("whoever may see everything is told everything", () => {
  for (const grant of [undefined, guest("/")]) expect(statusWithoutNames(status, grant)).toBe(status);
});

test("a caller who sees only some directories gets the number of a worker's failures, but not its last error", () => {
  const servers = [{ workers: [{ failures: 2, lastError: "/secret is damaged" }] }];
  const { nodes, supernodes } = statusWithoutNames({ ...status, nodes: servers, supernodes: servers }, guest("/photos"));
  for (const shown of [nodes, supernodes]) expect(shown).toEqual([{ workers: [{ failures: 2, lastError: "" }] }]);
});
