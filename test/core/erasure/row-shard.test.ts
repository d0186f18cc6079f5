/** The shards of thin rows, and the layouts that use them (P75, P77). */

import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { noteAnswer } from "../../../src/core/access/audit-events.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { archivedName, bucketName, partName, USERS, uploadName } from "../../../src/core/base/register-name.ts";
import { inlineLimitOf } from "../../../src/core/cluster/capacity/inline-limit.ts";
import { nodesOn, planProtection } from "../../../src/core/cluster/capacity/protection.ts";
import { codeFor } from "../../../src/core/cluster/capacity/storage.ts";
import { holdsUserContent, thinPiecesOf, thinPlaceOf } from "../../../src/core/cluster/capacity/thin-rows.ts";
import { combineSlowly, interpolateShards } from "../../../src/core/erasure/reed-solomon.ts";
import { Pieces, piecesNeeded, rowShardOf } from "../../../src/core/erasure/row-shard.ts";
import { CHUNK_BYTES_DEFAULT, INLINE_BYTES_MAX, KIB } from "../../../src/core/limits.ts";
import type { Caller } from "../../../src/core/ports.ts";
import { type ClusterMap, type Held, Want } from "../../../src/core/wire/generated/messages.ts";

const describe = (content: Uint8Array) => ({ sizeBytes: content.length, checksum: checksumOf(content) });
const CONTENT = new Uint8Array(randomBytes(20_003));
const VERSION = describe(CONTENT);
const shardAt = (k: number, place: number) => rowShardOf(CONTENT, VERSION, k, place);

function gathered(...pieces: Uint8Array[]) {
  const all = new Pieces(VERSION);
  for (const piece of pieces) all.add(piece);
  return all.content;
}

test("any k shards with different places give the content, and fewer do not", () => {
  const places = [0, 1, 2, 3, 4, 5, 11, 200, 255];
  for (const k of [2, 3, 5]) {
    for (let first = 0; first < places.length; first += 1) {
      const shards = Array.from({ length: k }, (_, at) => shardAt(k, places[(first + 2 * at) % places.length] ?? 0));
      expect(gathered(...shards)).toEqual(CONTENT);
      expect(gathered(...shards.slice(1), ...shards.slice(1))).toBeUndefined();
    }
  }
  expect(gathered(shardAt(2, 0), shardAt(3, 1), shardAt(3, 2))).toBeUndefined();
});

test("the format of a shard never changes", () => {
  const content = new TextEncoder().encode("thirty-four bytes of stored text..");
  expect(Buffer.from(rowShardOf(content, describe(content), 3, 6)).toString("hex")).toMatchInlineSnapshot(
    `"1d828e8fd5f46adc0306d6c3a2694cdfb118f7d90182"`,
  );
});

test("a shard with any changed byte, or of other content, is damaged", () => {
  const shard = shardAt(3, 4);
  expect([piecesNeeded(shard, VERSION), piecesNeeded(CONTENT, VERSION)]).toEqual([3, 1]);
  for (const at of [0, 8, 9, 10, shard.length - 1])
    expect(piecesNeeded(shard.with(at, (shard[at] ?? 0) ^ 1), VERSION)).toBeUndefined();
  for (const cut of [0, 5, shard.length - 1]) expect(piecesNeeded(shard.subarray(0, cut), VERSION)).toBeUndefined();
  expect(piecesNeeded(shard, describe(CONTENT.toReversed()))).toBeUndefined();
});

test("a shard that was computed wrongly gives no content, and does not hide the right ones", () => {
  const wrong = rowShardOf(CONTENT.toReversed(), VERSION, 2, 2);
  expect(gathered(wrong, shardAt(2, 0))).toBeUndefined();
  expect(gathered(wrong, shardAt(2, 0), shardAt(2, 3))).toEqual(CONTENT);
});

test("a processor without AVX computes the same shards", () => {
  const [a, b, fast, slow] = [CONTENT.slice(0, 999), CONTENT.slice(999, 1_998), new Uint8Array(999), new Uint8Array(999)];
  interpolateShards(new Map([a, b].entries()), new Map([[2, fast]]));
  combineSlowly([a, b], new Map([[slow, [3, 2]]]));
  expect(slow).toEqual(fast);
});

function mapWith([n, w]: number[], m: number, { codesSmallFiles = true, name = "custom" } = {}) {
  const policy = { n, w, name, chunkSizeBytes: CHUNK_BYTES_DEFAULT, inlineLimitBytes: INLINE_BYTES_MAX };
  return { policy, nodes: [{}, {}, {}], storage: { k: 4, m, codesSmallFiles } } as ClusterMap;
}

test("thin rows survive as many losses as the quorum and the code, and W replicas give their content", () => {
  const layouts = [mapWith([4, 3], 2), mapWith([5, 3], 2), mapWith([9, 5], 4), mapWith([5, 3], 1), mapWith([5, 2], 1)];
  expect(layouts.map(thinPiecesOf)).toEqual([2, 3, 5, 3, 2]);
  expect([mapWith([3, 2], 2), mapWith([3, 3], 2), mapWith([5, 3], 2, { name: "adaptive" })].map(thinPiecesOf)).toEqual([1, 1, 1]);
});

test("rows stay whole if they would be lost with a zone or a host that the stripes survive", () => {
  const inZones = (zones: string) => [...zones].map((zone) => ({ zone }));
  const onHosts = (hosts: string) => [...hosts].map((hostId) => ({ hostId }));
  const pieces = (disks, failures: number, planned = disks) => {
    const { quorum, codes } = planProtection(planned, { failures });
    return thinPiecesOf({ policy: quorum, nodes: nodesOn(disks), storage: { ...codes[0], codesSmallFiles: true } } as ClusterMap);
  };
  expect([pieces(inZones("aaabbb"), 2), pieces(inZones("aaaabbbb"), 3), pieces(inZones("aaaaaabbbbbb"), 4)]).toEqual([1, 1, 1]);
  expect([pieces(inZones("aabb"), 2), pieces(inZones("aabbcc"), 2), pieces(inZones("aaaabbbbcccc"), 4)]).toEqual([2, 3, 5]);
  expect([pieces(onHosts("aaaaaa"), 2), pieces(onHosts("aabbcc"), 2), pieces(onHosts("aaabbb"), 2, inZones("aaabbb"))]).toEqual([
    3, 3, 1,
  ]);
  // The 4+2 of one machine does not fit two, so whole rows would only cost space until a third has joined.
  expect(pieces(onHosts("aaaaaabbbbbb"), 2, onHosts("aaaaaa"))).toBe(3);
});

test("a code that an earlier release has set keeps its layout", () => {
  const facts = (map: ClusterMap) => [thinPiecesOf(map), inlineLimitOf(map) / KIB, codeFor(map, 65 * KIB) !== undefined];
  expect(facts(mapWith([5, 3], 2, { codesSmallFiles: false }))).toEqual([1, 64, false]);
  expect(facts(mapWith([5, 3], 2))).toEqual([3, 255, true]);
});

test("replicas whose numbers give the same place have none", () => {
  expect([1, 2, 257].map((node) => thinPlaceOf(node, [1, 2, 257], 256))).toEqual([undefined, 1, undefined]);
});

test("files, archived versions and the bytes of parts are thinned, but no settings or records", () => {
  const id = "0123456789abcdef";
  expect(["/a", archivedName("/a", 1)].map((name) => holdsUserContent(name, false))).toEqual([true, true]);
  expect(holdsUserContent(partName("/a", id, 1), true)).toBe(true);
  for (const name of [USERS, bucketName("/b"), uploadName("/a", id), partName("/a", id, 1)])
    expect(holdsUserContent(name, false)).toBe(false);
});

test("the audit log records a request for a shard only if it has got one", () => {
  const noted: unknown[] = [];
  const caller = { note: (event: unknown) => void noted.push(event) } as Caller;
  for (const contentHeld of [false, true])
    noteAnswer(caller, { read: { path: `/${contentHeld}`, want: Want.SHARD, version: 0 } }, { held: { contentHeld } as Held });
  expect(noted).toMatchObject([{ what: "read", path: "/true" }]);
});
