/** Checks the Quorum page's promises on a real cluster: it kills as many DataNodes as the page allows, and then one more. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Client } from "../../../src/client/connect.ts";
import { codeOf } from "../../../src/core/base/errors.ts";
import { configurationOf, partitionOf, replicasOf } from "../../../src/core/cluster/map/map.ts";
import { parseQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { MIB } from "../../../src/core/limits.ts";
import type { QuorumPreview } from "../../../src/frontends/console/models/model.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { patientClient } from "../../support/patient-client.ts";

const CODES = LONG ? ["copies", "2+2", "4+2"] : ["copies"];
const PRESETS = LONG ? ["write-optimized", "read-optimized", "majority"] : ["write-optimized"];
const LARGE = bytesOf(24 * MIB);
const SMALL = bytesOf(100);
const FILES = new Map([["/large", LARGE], ...Array.from({ length: 20 }, (_, index) => [`/small/${index}`, SMALL] as const)]);
/** An operation without a quorum is retried until its time is over. */
const HOPELESS = { timeoutMs: 1_000 };

let cluster: LocalCluster;
let client: Client;
let written = 0;

beforeAll(async () => {
  const nodes = LONG ? 6 : 3;
  cluster = await startCluster({ nodes, superFlags: ["--expect", `${nodes}`] });
  client = await patientClient({ addresses: [cluster.address] });
  for (const [path, bytes] of FILES) await client.put(path, bytes, { ack: 3 });
});
afterAll(async () => {
  await client?.close();
  await cluster?.stop();
});

async function preview(spec: string, of: LocalCluster = cluster): Promise<QuorumPreview> {
  const { n, w, r } = parseQuorumSpec(spec);
  return await (await fetch(`http://${of.supernode.ready.http}/api/quorum?n=${n}&w=${w}&r=${r}`)).json();
}

function replicasAt(path: string): readonly number[] {
  return replicasOf(configurationOf(client.map, partitionOf(client.map, path)));
}

/** A new name whose replicas include these DataNodes. */
function newPathOn(nodes: readonly number[]): string {
  for (;;) {
    const path = `/written/${++written}`;
    if (nodes.every((node) => replicasAt(path).includes(node))) return path;
  }
}

async function expectReads(areTolerated: boolean): Promise<void> {
  if (!areTolerated) return expect(await client.read("/large", HOPELESS).catch(codeOf)).toBe("QUORUM_UNAVAILABLE");
  for (const [path, bytes] of FILES) expect([path, bytes.equals((await client.read(path)).bytes)]).toEqual([path, true]);
}

async function expectWrites(areTolerated: boolean, dead: readonly number[]): Promise<void> {
  const path = newPathOn(dead);
  expect((await client.explain("put", path)).failure === undefined).toBe(areTolerated);
  if (!areTolerated)
    return expect(await client.put(path, SMALL, HOPELESS).catch(codeOf)).toBeOneOf(["QUORUM_UNAVAILABLE", "OUTCOME_UNKNOWN"]);
  await client.put(path, SMALL);
  await client.put(newPathOn(dead), bytesOf(MIB, written));
}

describe.each(CODES)("with %s", (code) => {
  beforeAll(async () => {
    if (code !== "copies") await cluster.ok(["storage", "set", code, "--drop-copies-after", "0", "--until-done"]);
  });

  test.each(PRESETS)("%s tolerates as many failures as its preview says, and no more", async (preset) => {
    const { selected } = await preview(preset);
    if (selected === undefined) throw new Error("there is no preview");
    const { readsTolerate, writesTolerate } = selected;
    await cluster.ok(["quorum", "set", preset]);
    await client.refreshMap();
    expect((await preview(preset)).current).toMatchObject({ readsTolerate, writesTolerate });
    // The worst case: all that fail are replicas of one file.
    const victims = replicasAt("/large").slice(0, Math.max(readsTolerate, writesTolerate) + 1);
    for (let count = 0; count <= victims.length; count += 1) {
      const dead = victims.slice(0, count);
      if (count > 0) await cluster.node((dead.at(-1) ?? 0) - 1).stop("SIGKILL");
      await expectReads(count <= readsTolerate);
      await expectWrites(count <= writesTolerate, dead);
    }
    await until(async () => (await preview(preset)).current.readsTolerate < 0, "the page says that reads fail");
    await Promise.all(victims.map((node) => cluster.node(node - 1).start()));
    await cluster.waitFor(({ state }) => state === "ok");
    if (code !== "copies") await cluster.ok(["storage", "--until-done"]);
  });
});

// Each code gets a new cluster, because the copies that a lower N leaves behind would count for a while.
test.if(LONG).each(["copies", "2+2"])("with %s, a fourth copy takes about the space that its preview says", async (code) => {
  await using own = await startCluster({ nodes: 4, superFlags: ["--expect", "4"] });
  await own.ok(["put", "-", "/large"], { stdin: LARGE });
  if (code !== "copies") await own.ok(["storage", "set", code, "--drop-copies-after", "0", "--until-done"]);
  const spec = "n=4,w=3,r=2";
  /** In multiples of the file's size. */
  const space = async (column: "current" | "selected"): Promise<number> =>
    Math.round((2 * ((await preview(spec, own))[column]?.diskBytes ?? Number.NaN)) / LARGE.length) / 2;
  const [before, after] = code === "copies" ? [3, 4] : [2, 2];
  await until(async () => (await space("current")) === before, "the DataNodes have reported the file");
  expect(await space("selected")).toBe(after);
  await own.ok(["quorum", "set", spec]);
  await until(async () => (await space("current")) === after, "the disks hold what the preview has said");
});

test("a quorum that the command refuses has no plan, and the same reason", async () => {
  const { plan, warning } = await preview("majority,n=7");
  expect([plan, warning]).toEqual([undefined, expect.stringContaining("7 replicas need 7 DataNodes")]);
  expect((await cluster.run(["quorum", "set", "majority,n=7"])).stderr).toContain("7 replicas need 7 DataNodes");
});
