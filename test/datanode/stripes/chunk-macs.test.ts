/** Fingerprints save hashes (P44) and transfers (P58), and never make other bytes pass for the right ones. */
import { describe, expect, spyOn, test } from "bun:test";
import { once } from "../../../src/core/base/bytes.ts";
import { sha256 } from "../../../src/core/base/checksum.ts";
import { chunkMacOf } from "../../../src/core/erasure/chunk-mac.ts";
import { codeFrom } from "../../support/refusal.ts";
import { after, BYTES, CHUNK, Cluster, mapOf, SHARD_BYTES, SHARDS, STRIPE } from "./scripted-cluster.ts";

test("a fingerprint depends on the key, the length and every byte", () => {
  const contents = [BYTES, Uint8Array.of(...BYTES, 0), ...Array.from(BYTES, (byte, at) => BYTES.with(at, byte ^ 1))];
  const fingerprints = ["a", "b"].flatMap((key) => contents.map((bytes) => chunkMacOf(bytes, key)));
  expect(new Set(fingerprints).size).toBe(2 * contents.length);
});

test("the second replica does not take a digest that the first has miscomputed", async () => {
  const [cluster, digest] = [await after(1), "0".repeat(64)];
  spyOn(cluster.at(1).digests, "known").mockReturnValue({ digest, key: "k", fingerprint: chunkMacOf(BYTES, `k${digest}`) });
  await cluster.at(2).put(BYTES);
  await cluster.at(2).step();
  expect(cluster.at(2).stripeRecords.of(CHUNK).stripe.digest).toBe(STRIPE.digest);
});

describe("the third replica", () => {
  async function encodeAtThird(cluster: Cluster, bytes = BYTES) {
    cluster.adopt(mapOf({ sets: [[1, 2, 3]] }));
    const { put, step, digests, stripeRecords } = cluster.at(3);
    await put(bytes);
    await step();
    return { stripe: stripeRecords.of(CHUNK).stripe, hasHashed: digests.known(CHUNK) !== undefined };
  }
  const stripe = { ...STRIPE, holders: [4, 5, 6] };

  test("records the same stripe without hashing the chunk", async () => {
    expect(await encodeAtThird(await after(1))).toMatchObject({ stripe, hasHashed: false });
  });

  test("does not take the digest of other bytes", async () => {
    const bytes = BYTES.with(199, 0);
    expect((await encodeAtThird(await after(1), bytes)).stripe.digest).toBe(sha256(bytes));
  });

  test.each<[string, (cluster: Cluster) => unknown]>([
    ["does not answer", (cluster) => cluster.silent.add(1)],
    ["sends no digest", (cluster) => spyOn(cluster.at(1).digests, "known").mockReturnValue(undefined)],
    ["sends a damaged digest", (cluster) => Object.assign(cluster.at(1).digests.known(CHUNK), { digest: "0".repeat(64) })],
  ])("hashes the chunk itself if the first one %s", async (_, disturb) => {
    const cluster = await after(1);
    disturb(cluster);
    expect(await encodeAtThird(cluster)).toMatchObject({ stripe, hasHashed: true });
  });
});

describe("the check of a writer's stripe", () => {
  async function written() {
    const cluster = new Cluster();
    const { holders } = mapOf().storage;
    for (const [place, node] of holders.entries()) await cluster.at(node).shards.put(SHARDS[place], once(SHARD_BYTES[place]));
    const replica = cluster.at(1);
    const gets = spyOn(replica.bulk, "getChunk");
    return {
      replica,
      parityHolder: cluster.at(6),
      check: () => replica.writerStripes.check(CHUNK, { ...STRIPE, holders }),
      fetched: () => gets.mock.calls.map(([, shard]) => shard),
    };
  }

  test("fetches only the data shards", async () => {
    const { check, fetched } = await written();
    expect([await check(), fetched()]).toEqual([{ chunkDigest: STRIPE.digest }, SHARDS.slice(0, 2)]);
  });

  test("fetches the parity from a holder that sends no fingerprint", async () => {
    const { check, fetched, parityHolder } = await written();
    spyOn(parityHolder.shards, "answer").mockResolvedValue({ missing: [] });
    expect([await check(), fetched()]).toEqual([{ chunkDigest: STRIPE.digest }, SHARDS]);
  });

  test("has no result while the parity is damaged on disk", async () => {
    const { check, parityHolder } = await written();
    parityHolder.files.flipBit(SHARDS[2], 0);
    expect(await codeFrom(check())).toBe("CHUNKS_MISSING");
  });

  test("notices a shard that matches its name, but not the computed parity", async () => {
    const { replica } = await written();
    expect(await replica.holders.hasBytes(6, SHARDS[2], SHARD_BYTES[0])).toBe(false);
  });
});
