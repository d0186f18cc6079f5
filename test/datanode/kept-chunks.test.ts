/** The copies that a chunk store must keep, and those that it must not acknowledge, when its operations overlap. */
import { describe, expect, spyOn, test } from "bun:test";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { partsOfId } from "../../src/core/wire/extents.ts";
import { ChunkStore } from "../../src/datanode/chunks/chunk-store.ts";
import { idle, overlap, pause } from "../support/overlap.ts";
import { codeFrom, refusalOf } from "../support/refusal.ts";
import { after, BYTES, CHUNK, Cluster, failNextRead, OTHER_BYTES, ROW } from "./stripes/scripted-cluster.ts";

const SECOND_ROW = { ...ROW, owner: "/g" };
const CONFIRM = { path: ROW.owner, upload: partsOfId(CHUNK).upload, indexes: [0], configurations: [1] };

const withNothing = () => new Cluster().at(1);
const withCopy = async () => (await after(0)).at(1);
const withCopyAndStripe = async () => (await after(1)).at(1);
const withStripe = async () => (await after(2)).at(1);

/** A read error has made the copy count as bad. */
async function withBadCopy() {
  const node = await withCopy();
  failNextRead(node, "CHUNKS_MISSING");
  await node.chunks.verify(ROW);
  return node;
}

function expectHeld({ chunks, files }, row = ROW): void {
  expect([chunks.held(CHUNK), files.peek(CHUNK)]).toEqual([[row], BYTES]);
}

describe("a deletion spares a chunk", () => {
  test("that has another owner", async () => {
    const node = await withCopy();
    await node.chunks.shareOne(SECOND_ROW);
    await node.dropRow();
    expectHeld(node, SECOND_ROW);
  });

  test("whose file is written, but whose row is not committed yet", async () => {
    const node = withNothing();
    await overlap(pause("after", node.files, "write"), node.put(), () => node.chunks.dropCopy(CHUNK));
    expectHeld(node);
  });

  test("that was put again after it was marked", async () => {
    const node = await withCopy();
    await node.chunks.doom([ROW]);
    await node.put();
    expect(node.store.doomed()).toEqual([]);
    await node.chunks.dropDoomed([ROW]);
    expectHeld(node);
  });

  test("whose mark is removed while the deletion waits for its commit", async () => {
    const node = await withCopy();
    await node.chunks.doom([ROW]);
    await overlap(pause("before", node.replica, "write"), node.chunks.dropDoomed([ROW]), () => node.chunks.spare([ROW]));
    expectHeld(node);
  });

  test("that is put again while its old file is being removed", async () => {
    const node = await withCopy();
    await overlap(pause("before", node.files, "remove"), node.dropRow(), node.put);
    expectHeld(node);
  });

  test.each(["earlier", "later"])("that is put again when only the %s of two removals has ended", async (ended) => {
    const node = await withCopy();
    const [removals, resumes] = [[], []];
    for (const remove of [node.dropRow, () => node.chunks.dropCopy(CHUNK)]) {
      const paused = pause("before", node.files, "remove");
      removals.push(remove());
      resumes.push(await paused);
    }
    const [resumeFast, resumeSlow] = ended === "earlier" ? resumes : resumes.toReversed();
    resumeFast();
    await idle();
    await Promise.all([...removals, node.put(), idle().then(resumeSlow)]);
    expectHeld(node);
  });
});

describe("a put", () => {
  test("of other bytes replaces neither a good copy nor a bad one", async () => {
    for (const node of [await withCopy(), await withBadCopy()])
      expect([await codeFrom(node.put(OTHER_BYTES)), node.files.peek(CHUNK)]).toEqual(["BAD_REQUEST", BYTES]);
  });

  test("of other bytes does not replace a copy that is still being committed", async () => {
    const node = withNothing();
    await overlap(pause("after", node.files, "write"), node.put(), () => codeFrom(node.put(OTHER_BYTES)));
    expectHeld(node);
  });

  test("of a held chunk cancels a mark, and reports a deletion, that happened while its body arrived", async () => {
    const node = await withCopy();
    async function* bodyDuring(event) {
      await event();
      yield BYTES;
    }
    const putDuring = (event) => codeFrom(node.chunks.putChunk(CHUNK, ROW.owner, bodyDuring(event), ROW.checksum));
    expect([await putDuring(() => node.chunks.doom([ROW])), node.chunks.isDoomed(ROW)]).toEqual([undefined, false]);
    expect(await putDuring(node.dropRow)).toBe("CHUNKS_MISSING");
  });

  test("of a chunk that has a row asks for a flush before the rename", async () => {
    const node = await withBadCopy();
    const write = spyOn(node.files, "write");
    await node.put();
    expect(write.mock.calls.map((call) => call.at(-1))).toEqual([true]);
  });

  test("adds no row for a file that lacks other bytes under the same ID", async () => {
    const node = await withBadCopy();
    node.chunks.bad.add({ ...SECOND_ROW, checksum: checksumOf(OTHER_BYTES) }, "it has not arrived");
    await node.put();
    expectHeld(node);
  });
});

describe("a chunk is not confirmed", () => {
  test("for another configuration, or after it was marked for deletion", async () => {
    const { chunks } = await withCopy();
    expect(chunks.missing(CONFIRM)).toEqual([]);
    expect(refusalOf(() => chunks.missing({ ...CONFIRM, configurations: [2] }))).toBe("CONFIGURATION_STALE");
    await chunks.doom([ROW]);
    expect(chunks.missing(CONFIRM)).toEqual([0]);
  });

  test("if it was marked for deletion before a restart", async () => {
    const node = await withCopy();
    await node.chunks.doom([ROW]);
    expect(new ChunkStore(node).missing(CONFIRM)).toEqual([0]);
  });

  test("if its copy is bad, even after a deletion was begun and cancelled", async () => {
    const { chunks } = await withBadCopy();
    await chunks.doom([ROW]);
    await chunks.spare([ROW]);
    expect(chunks.missing(CONFIRM)).toEqual([0]);
  });

  test("for a new owner that names another checksum or another source", async () => {
    const { chunks } = await withCopy();
    expect(await chunks.shareOne({ ...SECOND_ROW, checksum: checksumOf(OTHER_BYTES) })).toBe(false);
    expect(await chunks.share({ ...CONFIRM, path: "/g", from: "/other" })).toEqual([0]);
    expect(await chunks.share({ ...CONFIRM, path: "/g", from: ROW.owner })).toEqual([]);
  });

  test("for a new owner if its last row is dropped before the new one is committed", async () => {
    const copy = { ...CONFIRM, path: "/g", from: ROW.owner };
    for (const share of [(chunks) => chunks.shareOne(SECOND_ROW), (chunks) => chunks.share(copy)]) {
      const node = await withCopy();
      await overlap(pause("before", node.replica, "write"), share(node.chunks), node.dropRow);
      expect(node.chunks.missing(copy)).toEqual([0]);
    }
  });

  test("for a new owner while the node joins the partition again, which invalidates its stripe", async () => {
    const { chunks, stripeRecords } = await withStripe();
    await stripeRecords.whileJoining(new Set([0]), async () => expect(await chunks.shareOne(SECOND_ROW)).toBe(false));
  });
});

describe("a copy is not restored from shards", () => {
  test("while its old file is being removed", async () => {
    const node = await withCopyAndStripe();
    await overlap(pause("before", node.files, "remove"), node.step(), () => node.chunks.restoreCopy(ROW, BYTES));
    expect(node.named()).toEqual([4, 5, 6]);
  });

  test("over a copy that is being put", async () => {
    const node = withNothing();
    await overlap(pause("after", node.files, "write"), node.put(), () => node.chunks.restoreCopy(ROW, BYTES));
    expectHeld(node);
  });
});

describe("a check does not quarantine", () => {
  test("a copy that it cannot read", async () => {
    const node = await withBadCopy();
    failNextRead(node, "OVERLOADED");
    expect([await node.chunks.recheck(CHUNK), node.files.quarantined()]).toEqual([false, []]);
  });

  test.each(["dropRow", "step"])("a copy that %s has removed meanwhile", async (remove) => {
    const node = await withCopyAndStripe();
    await overlap(pause("before", node.files, "read"), node.chunks.verify(ROW), node[remove]);
    expect([node.hasCopy(), node.chunks.bad.has(CHUNK), node.files.quarantined()]).toEqual([false, false, []]);
  });

  test("the replacement of the damaged copy that it has read", async () => {
    const node = await withBadCopy();
    node.files.flipBit(CHUNK, 0);
    await overlap(pause("after", node.files, "read"), node.chunks.recheck(CHUNK), node.put);
    expectHeld(node);
  });

  test("a replacement whose row is not committed yet", async () => {
    const node = await withBadCopy();
    node.files.flipBit(CHUNK, 0);
    const [read, checking] = [pause("after", node.files, "read"), node.chunks.recheck(CHUNK)];
    const resumeCheck = await read;
    await overlap(pause("after", node.files, "write"), node.put(), resumeCheck);
    await checking;
    expectHeld(node);
  });

  test("a missing file that an operator has just copied back", async () => {
    const { chunks, files } = await withBadCopy();
    await files.remove(CHUNK);
    const copyBack = () => files.write(CHUNK, once(BYTES), ROW.checksum, BYTES.length, true);
    await overlap(pause("after", files, "reinstate"), chunks.recheck(CHUNK), copyBack);
    expect(files.peek(CHUNK)).toEqual(BYTES);
  });
});

test("the repair of a chunk goes on when only one of its two owners is deleted", async () => {
  for (const { chunks } of [await withCopy(), await withStripe()]) {
    await chunks.shareOne(SECOND_ROW);
    chunks.bad.add(SECOND_ROW, "it is damaged");
    await chunks.doom([ROW]);
    await chunks.dropDoomed([ROW]);
    expect([chunks.bad.isGivenUp(CHUNK), chunks.bad.neededRow(CHUNK)]).toEqual([false, SECOND_ROW]);
  }
});
