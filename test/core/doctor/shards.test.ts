/** What the doctor, the fault budget and the page say about shards. */

import { expect, test } from "bun:test";
import { withHolders } from "../../../src/core/cluster/capacity/holders.ts";
import { upIn } from "../../../src/core/cluster/map/up-nodes.ts";
import { withStanding } from "../../../src/core/cluster/membership/leave.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { headline } from "../../../src/core/doctor/headline.ts";
import { healthRows } from "../../../src/core/doctor/health-rows.ts";
import { toleranceOf, withoutOutage } from "../../../src/core/register/tolerance.ts";
import { Standing, type StorageStatus } from "../../../src/core/wire/generated/messages.ts";
import { statusOf } from "../../../src/frontends/console/cluster/status.ts";
import { storageGauges } from "../../../src/supernode/monitoring/storage-metrics.ts";
import { observationsOf, single, type World } from "./fakes.ts";

const WHOLE: StorageStatus = {
  ...{ k: 4, m: 2, copyBytes: 0, shardBytes: 600, codedBytes: 400, waitingBytes: 0, restoringBytes: 0, spares: [0, 0, 100] },
  ...{ unreadable: 0, moving: 0, waitingPlaces: 0, waitsFor: [], collectingWaitsFor: [], current: true, settled: true, ageMs: 0 },
};

function coded(world: World, reported: Partial<StorageStatus> = {}) {
  const storage = { ...WHOLE, ...reported };
  const observations = observationsOf({ nodes: 6, ...world, status: { storage } });
  const map = withHolders({ ...observations.map, storage: { k: storage.k, m: storage.m, dropCopiesAfterMs: 0, holders: [] } });
  return { ...observations, map };
}

const found = (observations, kind: string) => diagnose(observations).find((finding) => finding.kind === kind);
const sentenceOf = ({ map, status }) => headline(map, upIn(map), status).sentence;

test("whole stripes on six disks are healthy, and have no spare disk", () => {
  const observations = coded({});
  expect(diagnose(observations).filter(({ severity }) => severity !== "note")).toEqual([]);
  expect(found(observations, "no-spare")?.what).toContain("lost shards cannot be re-created");
  expect(statusOf(observations).storage).toEqual({ severity: "note", code: "4+2", words: "600 B in shards, 0 B in copies" });
});

const failuresTolerated = (map, storage?) => withoutOutage(toleranceOf(map, { storage }).dataNodes);

test("stripes that lack shards are a warning, and critical with none to spare, although all DataNodes are up", () => {
  expect(found(coded({}, { spares: [0, 5, 95] }), "thin-stripes")).toMatchObject({ severity: "warning", count: 5 });
  const last = coded({}, { spares: [2, 5, 93] });
  expect(found(last, "thin-stripes")).toMatchObject({ severity: "critical", count: 7 });
  expect([failuresTolerated(last.map), failuresTolerated(last.map, last.status?.storage)]).toEqual([1, 0]);
  expect(sentenceOf(last)).toContain("some shards are not rebuilt yet");
  for (const sample of ['"whole"} 93', '"short"} 5', '"last"} 2']) expect(storageGauges(last.status)).toContain(sample);
});

test("unreadable stripes are the headline, and name their files", () => {
  const files = { checked: 1, isAll: true, thin: [], sameNames: [], fewShards: ["/film"] };
  const observations = coded({ files }, { unreadable: 3 });
  expect(found(observations, "unreadable-stripes")).toMatchObject({ severity: "critical", count: 3, examples: ["/film"] });
  expect(sentenceOf(observations)).toStartWith("Some large files cannot be read");
});

test("the headline mentions missing shards, too, when some partitions have lost their write quorum", () => {
  const world = { dead: [1, 2], partitions: [single([1, 2, 3, 4], 3, 2), single([4, 5, 6], 2, 2)] };
  expect(sentenceOf(coded(world))).toEndWith("dn-1 and dn-2 do not answer.");
  expect(sentenceOf(coded(world, { unreadable: 3 }))).toEndWith("Large files lack shards, so some cannot be read.");
});

test("with 2+1 and one DataNode down, the next failure loses files, and no shard is deleted", () => {
  const observations = coded({ nodes: 3, dead: [3] }, { k: 2, m: 1, spares: [100] });
  expect(found(observations, "exposed")).toMatchObject({ severity: "critical" });
  expect(found(observations, "exposed")?.examples[0]).toContain("large files would lack shards in 3 partitions");
  expect(found(observations, "shards-kept")?.what).toContain("without dn-3");
});

test("five copies of heads tolerate two failures, and a code with one parity shard only one", () => {
  const { map } = coded({ n: 5, w: 2, r: 3 }, { k: 4, m: 1 });
  expect([failuresTolerated({ ...map, storage: null }), failuresTolerated(map)]).toEqual([2, 1]);
});

test("places that wait are a warning that says why", () => {
  const finding = found(coded({ hosts: [..."aaaabb"] }), "places-wait");
  expect(finding).toMatchObject({ severity: "warning", count: 12, examples: [expect.stringContaining("each of the 2 hosts")] });
  expect(finding?.fix[1]).toStartWith("qdfs storage set 2+2 --dry-run");
});

test("a DataNode without partitions is not called drained while it may hold shards", () => {
  const drained = (mayHoldShards: boolean) => {
    const observations = coded({ nodes: 7, partitions: [single([1, 2, 3], 2, 2)], statuses: { 7: { mayHoldShards } } });
    return found({ ...observations, map: withStanding(observations.map, 7, Standing.DRAINING) }, "node-drained")?.what;
  };
  expect([drained(true), drained(false)]).toEqual([undefined, expect.stringContaining("dn-7 is drained")]);
});

test("a code is suggested if it fits, and there is much to save", () => {
  const large = { status: { bytes: 100 * 2 ** 30 } };
  expect(found(observationsOf({ nodes: 6, ...large }), "code-fits")?.what).toMatch(/4\+2 .* 150(\.0)? GiB/);
  expect(found(observationsOf({ nodes: 6, ...large }), "code-fits")).toMatchObject({
    fix: [expect.stringContaining("--dry-run"), "qdfs storage set 4+2"],
  });
  const plain = observationsOf({ nodes: 6, ...large });
  const compressed = { ...plain, status: { ...plain.status, savedBytes: 0.8 * plain.status.bytes } };
  expect(found(compressed, "code-fits")?.what).toMatch(/ 30(\.0)? GiB/);
  expect(found(observationsOf({ nodes: 3, ...large }), "code-fits")).toBeUndefined();
  expect(found(observationsOf({ nodes: 6 }), "code-fits")).toBeUndefined();
});

test("the console suggests a code before anything is stored", () => {
  const advice = (world: World) =>
    statusOf(observationsOf(world)).findings.filter(({ what }) => what.startsWith("The erasure code"));
  expect(advice({ nodes: 4 })).toMatchObject([
    {
      severity: "note",
      fixes: [{}, { command: "qdfs storage set 2+2" }],
    },
  ]);
  for (const world of [{ nodes: 3 }, { nodes: 5, dead: [5] }]) expect(advice(world)).toEqual([]);
});

test("the console offers direct shards for the code in force, unless they are on or declined, or a DataNode is down", () => {
  const advice = (offersDirectShards: boolean, directShards = false, world: World = {}) => {
    const { map, ...rest } = coded(world);
    const { findings } = statusOf({ ...rest, map: { ...map, storage: { ...map.storage, directShards } }, offersDirectShards });
    return findings.filter(({ what }) => what.startsWith("Direct shards would"));
  };
  expect(advice(true)).toMatchObject([{ fixes: [{}, { command: "qdfs storage set 4+2 --direct-shards" }] }]);
  expect([advice(false), advice(true, true), advice(true, false, { dead: [5] })]).toEqual([[], [], []]);
});

test("too few copies for the code are a warning after a recovery, and a note if the owner has chosen them", () => {
  const chosen = coded({}, { k: 3, m: 3, spares: [0, 0, 0, 100] });
  const gone = [7, 8, 9].map((number) => ({ number, diskId: `disk-${number}` }));
  const recovered = { ...chosen, map: { ...chosen.map, gone } };
  expect(found(recovered, "few-copies-for-code")).toMatchObject({ severity: "warning", fix: ["qdfs quorum set majority,n=4"] });
  expect(found(chosen, "few-copies-for-code").severity).toBe("note");
  expect(found({ ...recovered, map: { ...coded({}).map, gone } }, "few-copies-for-code")).toBeUndefined();
});

test("no view calls a failure harmless while a chunk has no shard to spare", () => {
  const impacts = (observations) => [healthRows(observations).at(-1).ifItDied.words, statusOf(observations).nodes[0].ifItDied];
  expect(impacts(coded({}, { spares: [2, 5, 93] }))).toEqual(["large files may be lost", "large files may be lost"]);
  expect(impacts(coded({})).join()).not.toContain("lost");
});
