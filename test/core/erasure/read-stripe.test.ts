import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import { readStripe } from "../../../src/core/erasure/read-stripe.ts";

const CHUNK = Uint8Array.from({ length: 1_001 }, (_, at) => at * 31);
const { stripe, shards } = encodeStripe(CHUNK, { k: 4, m: 2 });

/** Reads the chunk. `faults` says by place what goes wrong. */
async function read(
  faults = {},
  { doubtful = [], of = stripe, stored = shards, onCached = undefined, parityBuffers = undefined } = {},
) {
  const runtime = new FakeRuntime(1);
  const [asked, bad, late] = [[], [], []];
  const fetch = async (place, allocate, _signal, defer) => {
    asked.push(place);
    const fault = faults[place];
    if (fault === "NOT_FOUND" || fault === "NODE_UNREACHABLE") throw new QdfsError(fault, fault);
    if (defer && fault !== "late" && fault !== "remote") {
      const read = (target) => {
        target.set(stored[place]);
        if (fault === "damaged") target[3] ^= 1;
        return fault !== "evicted";
      };
      if (fault === "slow") await new Promise((resolve) => runtime.timers.after(50, resolve));
      defer({ path: String(place), read });
      return new Uint8Array(0);
    }
    const bytes = allocate(shards[place].length);
    if (fault === "late") await new Promise(() => late.push(bytes));
    if (fault === "slow") await new Promise((resolve) => runtime.timers.after(500, resolve));
    bytes.set(stored[place]);
    if (fault === "damaged") bytes[3] ^= 1;
    return bytes;
  };
  const source = {
    timers: runtime.timers,
    hedgeMs: 100,
    fetch,
    onCached,
    parityBuffers,
    isDoubtful: (at) => doubtful.includes(at),
    onBad: (at) => bad.push(at),
  };
  const result = await runtime.until(
    readStripe("c", of, source).catch(({ code }) => code),
    10_000,
  );
  for (const bytes of late) bytes.fill(0xff);
  return { result, asked, bad };
}

test("a whole stripe is read from its data shards alone", async () => {
  expect(await read()).toEqual({ result: CHUNK, asked: [0, 1, 2, 3], bad: [] });
});

test("parity replaces a missing and a damaged shard, and both are reported", async () => {
  expect(await read({ 0: "NOT_FOUND", 3: "damaged" })).toEqual({ result: CHUNK, asked: [0, 1, 2, 3, 4, 5], bad: [0, 3] });
});

test("a late shard is replaced, and its transfer cannot spoil the result", async () => {
  expect(await read({ 1: "late" })).toEqual({ result: CHUNK, asked: [0, 1, 2, 3, 4], bad: [] });
});

test("a holder that is probably down is not asked while others suffice", async () => {
  expect(await read({}, { doubtful: [2] })).toEqual({ result: CHUNK, asked: [0, 1, 3, 4], bad: [] });
});

test("a chunk counts as lost only if more than m shards are certainly gone", async () => {
  expect((await read({ 0: "NOT_FOUND", 1: "damaged", 5: "NODE_UNREACHABLE" })).result).toBe("QUORUM_UNAVAILABLE");
  expect((await read({ 0: "NOT_FOUND", 1: "damaged", 5: "NOT_FOUND" })).result).toBe("CORRUPT");
});

test("shards that match their list, but do not give the chunk, are refused", async () => {
  expect((await read({}, { of: { ...stripe, checksum: "xxh3:0000000000000000" } })).result).toBe("CORRUPT");
});

/** A writer's unchecked stripe whose shards at these places are wrong, although they match their checksums. */
function withWrong(...places) {
  const stored = shards.map((bytes, place) => (places.includes(place) ? bytes.map((byte) => byte ^ place) : bytes));
  return { stored, of: { ...stripe, unchecked: true, checksums: stored.map(checksumOf) } };
}

test("wrong parity does not spoil a read if the data shard is only slow or doubtful, or if other parity is right", async () => {
  expect((await read({ 1: "slow" }, withWrong(4, 5))).result).toEqual(CHUNK);
  expect((await read({}, { ...withWrong(4, 5), doubtful: [2] })).result).toEqual(CHUNK);
  expect((await read({ 1: "NOT_FOUND" }, withWrong(4))).result).toEqual(CHUNK);
});

test("a chunk with wrong parity counts as lost only if the shards that could give it are certainly gone", async () => {
  expect((await read({ 1: "NODE_UNREACHABLE" }, withWrong(4, 5))).result).toBe("QUORUM_UNAVAILABLE");
  expect((await read({ 1: "NOT_FOUND", 5: "NODE_UNREACHABLE" }, withWrong(4))).result).toBe("QUORUM_UNAVAILABLE");
  expect((await read({ 1: "NOT_FOUND" }, withWrong(4, 5))).result).toBe("CORRUPT");
  expect((await read({ 1: "damaged", 2: "NOT_FOUND" }, withWrong(5))).result).toBe("CORRUPT");
});

test("data shards that are all in the page cache are left to the caller, in their order", async () => {
  const paths = [];
  const onCached = (files) => paths.push(...files.map(({ path }) => path));
  expect(await read({ 1: "slow" }, { onCached })).toEqual({ result: new Uint8Array(0), asked: [0, 1, 2, 3], bad: [] });
  expect(paths).toEqual(["0", "1", "2", "3"]);
});

test.each([
  [{ 2: "remote" }, [0, 1, 2, 3], []],
  [{ 2: "late" }, [0, 1, 2, 3, 4], []],
  [{ 0: "evicted", 2: "remote" }, [0, 1, 2, 3, 0], []],
  [{ 0: "damaged", 2: "NOT_FOUND" }, [0, 1, 2, 3, 4, 5], [2, 0]],
])("with %j, the cached shards are read and verified like any others", async (faults, asked, bad) => {
  expect(await read(faults, { onCached: () => expect.unreachable() })).toEqual({ result: CHUNK, asked, bad });
});

test("the memory of parity shards is reused after decoding, unless a transfer may still write to it", async () => {
  const [taken, given] = [[], []];
  const parityBuffers = { take: (size) => taken[taken.push(new Uint8Array(size)) - 1], give: (bytes) => given.push(bytes) };
  await read({ 0: "NOT_FOUND", 4: "late" }, { parityBuffers });
  expect(taken.map((bytes) => given.includes(bytes))).toEqual([false, true]);
});
